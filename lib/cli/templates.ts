/**
 * Finds the parts of a configuration file that a Pip.Services container, Compose or `envsubst` would fill in before the
 * application reads it. The command fills in nothing, so it could otherwise use other settings than the application.
 */

/** Braces that are further apart than this many characters do not enclose a template parameter. */
const MAX_PARAMETER_LENGTH = 1_000;

/**
 * Finds a template parameter. YAML parses an unquoted `{{NAME}}` as nested maps, so in the JSON it appears as
 * `{"{ NAME }":null}`.
 */
export function findTemplateParameter(json: string): string | null {
  // Search only the text just before each closing brace. A search forward from each opening one would take quadratic
  // time.
  for (const piece of json.split('}').slice(0, -1)) {
    const line = piece.slice(piece.lastIndexOf('\n') + 1).slice(-MAX_PARAMETER_LENGTH);
    const [, mustache] = /\{"?\{\W{0,20}(\w*)/.exec(line) ?? [];
    if (mustache !== undefined) return `{{${mustache}}}`;
    const [, braced] = /\$\{\W{0,20}(\w+)/.exec(piece.slice(piece.lastIndexOf('"') + 1)) ?? [];
    if (braced !== undefined) return `\${${braced}}`;
  }
  // `$NAME` without braces counts only in a key prefix, because a password may legitimately contain it.
  const [, plain] = /"key_prefix":"[^"]*\$(\w+)/.exec(json) ?? [];
  return plain === undefined ? null : `\${${plain}}`;
}

/** Replaces YAML's comments with spaces, so that all offsets stay the same. A tag such as `{{ #if }}` is kept. */
export function blankComments(text: string): string {
  return text.replaceAll(/(?<!\S|\{\{ )#.*/g, (comment) => ' '.repeat(comment.length));
}

/**
 * Finds where a result of {@link findTemplateParameter} is written. Other components of a container often have the same
 * parameter, so the search begins at the lock's entry. It then tries the rest, where the lock may refer to an anchor.
 */
export function offsetOfParameter(text: string, parameter: string, entryOffset: number): number | undefined {
  const name = parameter.replaceAll(/\W/g, '');
  const matches = [...blankComments(text).matchAll(/(?:\{\{|\$)[^\w\n]{0,20}(\w*)/g)];
  const offsets = matches
    .filter((match) => match[1] === name && match[0][0] === parameter[0])
    .map(({ index }) => index);
  return offsets.find((offset) => offset >= entryOffset) ?? offsets[0];
}

/**
 * Finds a tag whose template section does not both begin and end in the given text, such as `{{#if NAME}}` without its
 * `{{/if}}`. Sections may be nested.
 */
export function offsetOfUnpairedTag(text: string): number | undefined {
  const openOffsets: number[] = [];
  for (const { 0: tag, index } of text.matchAll(/(?<=\{\{ ?)(?:\^ ?\}|[#^/])/g)) {
    if (tag === '#' || tag === '^') openOffsets.push(index);
    else if (openOffsets.length === 0) return index;
    // The only other tag is `{{^}}`, which means "else", and so leaves its section open.
    else if (tag === '/') openOffsets.pop();
  }
  return openOffsets[0];
}
