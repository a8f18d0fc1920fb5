/**
 * The template tags in a Pip.Services container file. A container fills them in before it parses the file. The command
 * parses first, so that a variable can never add a setting, and needs only the variables of the lock.
 */
import { isScalar, parseDocument, type Scalar } from 'yaml';
import { STOP_IF_MOVED } from './fileProblems';

const VARIABLE_TAG = /\{\{\{ *[\w-]+ *\}\}\}|\{\{ *[\w-]+ *\}\}/g;
/** A tag that stands for no value, such as `{{#if NAME}}`, `{{/if}}` or `{{! comment }}`. */
const SECTION_TAG = /\{\{\{? *([#^/!])[^{}\n]*\}\}\}?/g;

/** YAML would read braces as a map. These noncharacters of Unicode stand in for them while the file is parsed. */
const [OPEN, CLOSE] = ['\ufdd0', '\ufdd1'];
const MASKED_VARIABLE = /\ufdd0\ufdd0(\ufdd0?) *([\w-]+) *\ufdd1+/g;

/** Where a tag stood in the masked text, and the character after its braces. */
export type SectionTag = { readonly offset: number; readonly sign: string };

/** Returns the template as valid YAML with the same lines, and the section tags that were removed from it. */
export function maskTags(template: string): { readonly text: string; readonly tags: readonly SectionTag[] } {
  const tags: SectionTag[] = [];
  let removedLength = 0;
  const text = template
    .replaceAll(VARIABLE_TAG, (tag) => tag.replaceAll('{', OPEN).replaceAll('}', CLOSE))
    .replaceAll(SECTION_TAG, (tag, sign: string, offset: number) => {
      tags.push({ offset: offset - removedLength, sign });
      removedLength += tag.length;
      return '';
    });
  return { text, tags };
}

/** Finds the end of a section that contains the offset `from`, but not the later offset `to`. */
export function sectionEndBetween(tags: readonly SectionTag[], from: number, to: number): SectionTag | undefined {
  let depth = 0;
  for (const tag of tags.filter(({ offset, sign }) => offset > from && offset <= to && sign !== '!')) {
    depth += tag.sign === '/' ? -1 : 1;
    if (depth < 0) return tag;
  }
  return undefined;
}

export const hasVariable = (text: string): boolean => text.includes(OPEN);

/**
 * Fills in the variables of one value. A container pastes them into the YAML, where a quote, a backslash or a `#` can
 * change their meaning, so this does the same and checks that the result is still the text of the variables.
 *
 * @param yaml the value as it stands in the masked file, with its quotes
 * @param isInFlow whether the value is within brackets or braces, where a comma ends it
 * @returns the value as the service reads it, or the reason for refusing it
 */
export function fillVariables(value: Scalar, yaml: string, isInFlow: boolean, env: NodeJS.ProcessEnv): Scalar | string {
  const names = [...new Set(Array.from(yaml.matchAll(MASKED_VARIABLE), ([, , name = '']) => name))];
  const variables = new Map<string, string>();
  for (const name of names) {
    // A container ignores the case of a name, and takes the first value that is not empty.
    const spellings = Object.keys(env).filter((key) => key.toLowerCase() === name.toLowerCase());
    if (spellings.length === 0)
      return `needs the variable ${name}, which is not set. Export the service's value, or an empty one if it has none`;
    const [text = '', other] = new Set(spellings.flatMap((key) => env[key] || []));
    if (other !== undefined) return `could come from ${spellings.join(' or ')}. Unset those that the service lacks`;
    variables.set(name, text);
  }
  const literal = value.source?.replaceAll(MASKED_VARIABLE, (_, __, name: string) => variables.get(name) ?? '');
  const pasted = yaml.replaceAll(MASKED_VARIABLE, (_, thirdBrace: string, name: string) => {
    const text = variables.get(name) ?? '';
    return thirdBrace === '' ? text : JSON.stringify(text).slice(1, -1);
  });
  const pair = `value: ${value.tag === undefined ? '' : `!<${value.tag}> `}${pasted}`;
  const document = parseDocument(isInFlow ? `{ ${pair} }` : pair, { prettyErrors: false, logLevel: 'error' });
  const filled = document.get('value', true);
  if (document.errors.length === 0 && isScalar(filled) && filled.source === literal) return filled;
  const advice = `Write "{{{${names[0]}}}}" with double quotes and three braces. ${STOP_IF_MOVED}`;
  return `gets characters from ${names.join(' or ')} that YAML reads as syntax. ${advice}`;
}
