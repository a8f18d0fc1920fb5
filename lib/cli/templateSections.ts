/**
 * Evaluates the sections of a Pip.Services container file, such as `{{#if NAME}}`, as a container does before it parses
 * the file. The variables are only masked here, and `templates.ts` fills them in after parsing.
 */
import { TOO_LARGE } from './fileProblems';
import { maskVariable, spellingsOf } from './templates';

/** Each variable is parsed on its own. */
const MAX_TAGS = 2_000;
const MAX_DEPTH = 100;

/** Captures what is between the braces of a tag. */
const TAG = /\{\{\{([^{}\n]*)\}\}\}|\{\{([^{}\n]*)\}\}/g;
/** Captures the sign of a section's tag, its `if` or `unless`, and its name. */
const SECTION_TAG = /^([#^/])\s*(?:(if|unless)(?:\s+|$))?([\w-]*)$/;
/** Matches a comment too, so that a descriptor in one is skipped. */
const COMMENT_OR_LOCK = /(?<!\S)#.*|descriptor["']?\s*:\s*["']?[^:\s]*:lock:red(?:is|lock):/g;

/** A part of the template, from the offset `start` up to `end`. */
type Part = { readonly start: number; readonly end: number } & (
  | { readonly kind: 'text' }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'section'; readonly name: string; readonly isInverted: boolean; readonly parts: readonly Part[] }
);

type Tag =
  | { readonly kind: 'text' | 'comment' | 'invalid' }
  | { readonly kind: 'variable' | 'end'; readonly name: string }
  | { readonly kind: 'begin'; readonly name: string; readonly isInverted: boolean };

/** Creates the error for a problem at an offset of the template, or in the whole of it. */
type Refuse = (problem: string, offset?: number) => Error;

export interface EvaluatedTemplate {
  /** The YAML, with masked variables. */
  readonly text: string;
  /** Converts an offset in `text` to one in the template, so that messages name the line that the user sees. */
  readonly originOf: (offset: number) => number;
}

export function evaluateSections(template: string, env: NodeJS.ProcessEnv, refuse: Refuse): EvaluatedTemplate {
  const root = parseTemplate(template, refuse);
  const assumed = conditionsAround(root, findOnlyLock(template));
  const isSet = (name: string): boolean =>
    assumed.get(name.toLowerCase()) ?? spellingsOf(name, env).some((key) => Boolean(env[key]));
  const origins: { readonly offset: number; readonly shift: number }[] = [];
  let text = '';
  const append = (parts: readonly Part[]): void => {
    for (const [index, part] of parts.entries()) {
      if (part.kind === 'section') {
        if (isSet(part.name) !== part.isInverted) append(part.parts);
        continue;
      }
      // An unset variable without a default stays, so that it is refused if it turns out to be one of the lock's.
      if (part.kind === 'variable' && !isSet(part.name) && hasDefault(template, parts, index, part.name)) continue;
      const source = template.slice(part.start, part.end);
      origins.push({ offset: text.length, shift: part.start - text.length });
      text += part.kind === 'variable' ? maskVariable(source) : source;
    }
  };
  append(root);
  return { text, originOf: (offset) => offset + (origins.findLast((each) => each.offset <= offset)?.shift ?? 0) };
}

function parseTemplate(template: string, refuse: Refuse): readonly Part[] {
  if (template.split('{{', MAX_TAGS + 1).length > MAX_TAGS) throw refuse(TOO_LARGE);
  const open: { readonly tag: Tag & { kind: 'begin' }; readonly start: number; readonly siblings: Part[] }[] = [];
  let parts: Part[] = [];
  let end = 0;
  for (const { 0: source, 1: escaped, 2: plain = '', index: start } of template.matchAll(TAG)) {
    if (start > end) parts.push({ kind: 'text', start: end, end: start });
    end = start + source.length;
    const tag = readTag((escaped ?? plain).trim());
    if (tag.kind === 'invalid') throw refuse('has a tag that a container does not know. Write {{#if NAME}}', start);
    if (tag.kind === 'text') parts.push({ kind: 'text', start, end });
    if (tag.kind === 'variable') parts.push({ kind: 'variable', name: tag.name, start, end });
    if (tag.kind === 'begin') {
      if (open.length === MAX_DEPTH) throw refuse('has tags that are nested too deeply. Check the file', start);
      open.push({ tag, start, siblings: parts });
      parts = [];
    }
    if (tag.kind === 'end') {
      const section = open.pop();
      if (section === undefined || !['', section.tag.name].includes(tag.name))
        throw refuse('has a closing tag that matches no {{#if}} or {{#unless}} before it. Check the pairs', start);
      section.siblings.push({ ...section.tag, kind: 'section', start: section.start, end, parts });
      parts = section.siblings;
    }
  }
  const unclosed = open.pop();
  if (unclosed !== undefined)
    throw refuse('has a tag that is never closed. Add {{/if}} or {{/unless}}', unclosed.start);
  return [...parts, { kind: 'text', start: end, end: template.length }];
}

/** A tag of any other form, such as `{{a.b}}`, stays text, which is refused only among the lock's settings. */
function readTag(content: string): Tag {
  if (content.startsWith('!')) return { kind: 'comment' };
  if (/^[\w-]+$/.test(content)) return { kind: 'variable', name: content };
  if (!/^[#^/]/.test(content)) return { kind: 'text' };
  const [, sign, word, name = ''] = SECTION_TAG.exec(content) ?? [];
  if (sign === '/') return { kind: 'end', name };
  return name === '' ? { kind: 'invalid' } : { kind: 'begin', name, isInverted: sign === '^' || word === 'unless' };
}

/** Returns the offset of the lock's descriptor, or null if the template has none or several. */
function findOnlyLock(template: string): number | null {
  // The # of a tag does not begin a comment.
  const withoutTags = template.replaceAll(TAG, (tag) => '_'.repeat(tag.length));
  const [first, second] = withoutTags.matchAll(COMMENT_OR_LOCK).filter(([match]) => !match.startsWith('#'));
  return first !== undefined && second === undefined ? first.index : null;
}

/**
 * A service that has a lock at all has the only one in its file. So the sections around that lock tell which of their
 * variables the service has set, and a cron job does not need a switch such as `REDIS_ENABLED`.
 *
 * @returns whether each of those variables is set, by its name in lower case
 */
function conditionsAround(parts: readonly Part[], offset: number | null): ReadonlyMap<string, boolean> {
  const part = parts.find(({ start, end }) => offset !== null && start <= offset && offset < end);
  if (part?.kind !== 'section') return new Map();
  return new Map([[part.name.toLowerCase(), !part.isInverted], ...conditionsAround(part.parts, offset)]);
}

/**
 * Whether a variable stands next to its default, as in `{{NAME}}{{#unless NAME}}a{{/unless}}`. A default that is
 * further away may belong to another setting.
 */
function hasDefault(template: string, parts: readonly Part[], index: number, name: string): boolean {
  const isSpace = (part: Part | undefined): boolean =>
    part?.kind === 'text' && /^ +$/.test(template.slice(part.start, part.end));
  return [-1, 1]
    .map((step) => parts[index + (isSpace(parts[index + step]) ? 2 * step : step)])
    .some((part) => part?.kind === 'section' && part.isInverted && part.name.toLowerCase() === name.toLowerCase());
}
