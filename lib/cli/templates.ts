/**
 * The variables in a Pip.Services container file. A container fills them in before it parses the file. The command
 * parses first, so that a variable can never add a setting, and needs only the variables of the lock.
 */
import { isScalar, parseDocument, type Scalar } from 'yaml';
import { HAS_ELSE, STOP_IF_MOVED } from './fileProblems';

/** YAML would read braces as a map. These noncharacters of Unicode stand in for them while the file is parsed. */
const [OPEN, CLOSE] = ['\ufdd0', '\ufdd1'];
const MASKED_VARIABLE = /\ufdd0\ufdd0(\ufdd0?)\s*([\w-]+)\s*\ufdd1+/g;

export const maskVariable = (tag: string): string => tag.replaceAll('{', OPEN).replaceAll('}', CLOSE);

/** A container ignores the case of a name. */
export const spellingsOf = (name: string, env: NodeJS.ProcessEnv): readonly string[] =>
  Object.keys(env).filter((key) => key.toLowerCase() === name.toLowerCase());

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
    if (name === 'else') return HAS_ELSE;
    // A container takes the first value that is not empty.
    const spellings = spellingsOf(name, env);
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
