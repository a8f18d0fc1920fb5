/**
 * Names what is wrong in a file for `--config`. The parser's own messages can quote the file, and so a password, which
 * is why none of them is printed.
 */
import type { ErrorCode, Scalar } from 'yaml';

const QUOTE_SPECIAL = 'Put quotes around a value that begins with a special character such as @, %, *, { or [';
const CHECK_BRACKETS = 'Check for a missing comma, bracket or closing quote';
const NON_BREAKING_SPACE = 'has a non-breaking space. Replace it with an ordinary space';
const JSON_COMMENT =
  'has a comment with // or /*, which YAML and JSON do not allow. Remove it, or put quotes around the value';
export const TOO_LARGE = 'is too large for a configuration. Check that it is the right file';
export const STOP_IF_MOVED = 'If that changes a prefix or an address for the service, stop all processes first';
export const HAS_ELSE =
  'has {{else}}, which a container takes for a variable, so that it keeps both alternatives or neither. ' +
  `Use {{#unless NAME}}. ${STOP_IF_MOVED}`;
export const NEEDS_QUOTES = `needs quotes, because YAML reads a different value without them. ${STOP_IF_MOVED}`;

const SYNTAX_ADVICE: Partial<Record<ErrorCode, string>> = {
  BLOCK_AS_IMPLICIT_KEY: 'Check the indentation, and put quotes around a value that ends with a colon or contains ": "',
  BAD_INDENT: 'Check the indentation, and that every bracket is closed',
  TAB_AS_INDENT: 'Indent with spaces rather than tabs',
  BAD_DQ_ESCAPE: 'Inside double quotes, write a backslash as \\\\',
  BLOCK_IN_FLOW: CHECK_BRACKETS,
  MISSING_CHAR: `${CHECK_BRACKETS}, or a missing ": " after a key`,
  MULTILINE_IMPLICIT_KEY: 'Check the indentation, and that every key is followed by a colon and a space',
  MULTIPLE_DOCS: 'The file contains several documents separated by ---. Keep only one',
  RESOURCE_EXHAUSTION: 'It is nested too deeply. Check that it is the right file',
  UNEXPECTED_TOKEN: `${CHECK_BRACKETS}. ${QUOTE_SPECIAL}`,
};

/** Causes that show in the line itself, while the parser blames whatever follows them. */
const LINE_PROBLEMS: readonly (readonly [RegExp, string])[] = [
  [/[\u00a0\u2007\u202f]/, NON_BREAKING_SPACE],
  [/\ufdd0\s*else\s*\ufdd1/, HAS_ELSE],
  [/^```/, 'has ```, which belongs to Markdown. Remove those lines'],
  [/(?:^|\s)\/[/*]/, JSON_COMMENT],
  [/^(?:export +)?\w+=/, 'has NAME=value, like an env file. Export REDLOCK_CONNECTIONS and omit --config'],
];

export const lineProblem = (line: string): string | undefined => LINE_PROBLEMS.find(([form]) => form.test(line))?.[1];

export function syntaxProblem(code: ErrorCode, line: string, isJson: boolean): string {
  // The parser can blame the token after a tab instead of the tab, which is invisible. JSON allows tabs.
  const advice = SYNTAX_ADVICE[!isJson && /^ *\t/.test(line) ? 'TAB_AS_INDENT' : code] ?? QUOTE_SPECIAL;
  return lineProblem(line) ?? `is not valid YAML or JSON. ${advice}`;
}

/** Finds text in a key or a value that is valid YAML, but was meant as syntax, or for another tool to replace. */
export function textProblem({ source = '', type }: Scalar, setting: string, isInFlow: boolean): string | undefined {
  const isPrefix = setting.endsWith('key_prefix');
  if (source.includes('\ufffd')) return 'is not valid UTF-8. Save the file with the UTF-8 encoding';
  if (source.includes('{{')) return 'has a tag that a container does not know. Write "{{{NAME}}}", or the value';
  // `$NAME` without braces counts only in a key prefix, because a password may contain it.
  if (/\$\{\w[^{}]*\}/.test(source) || (isPrefix && /\$\w/.test(source)))
    return 'has a variable with $, which the command does not fill in. Write "{{{NAME}}}", or the value';
  if (type !== 'PLAIN') return undefined;
  if (/(?:^-?|[\s:])[\u00a0\u2007\u202f]|[\u00a0\u2007\u202f](?:#|$)/.test(source)) return NON_BREAKING_SPACE;
  return (isInFlow || isPrefix) && /(?:^|\s)\/[/*]/.test(source) ? JSON_COMMENT : undefined;
}

/** The settings whose exact text matters. In numbers and booleans, YAML may normalize the spelling. */
const TEXT_SETTING = /(?:pass|password|passphrase|user|username|name|key|prefix|owner|host)$/i;

/** These match the dates and numbers that are strings in YAML 1.2, but not for the js-yaml 4 of a container. */
const DATE = /^\d{4}(?:-\d\d-\d\d|-\d\d?-\d\d?[t\s]+\d\d?:.*)$/i;
const NUMBER = /^[-+]?(?:0(?:b[01_]+|o[0-7_]+|x[\da-f_]+)|(?=.*_)\d[\d_]*(?:\.[\d_]*)?)(?<!_)$/i;

/** Finds a value that YAML does not read as it was typed. For example, `007` becomes 7, and `!secret` is a tag. */
export function quotingProblem(scalar: Scalar, setting: string, isContainerFile: boolean): string | undefined {
  const { source = '', value, type, tag = '!', anchor } = scalar;
  if (!/^!$|:(?:str|int|float|bool|null|binary)$/.test(tag)) return NEEDS_QUOTES;
  if (type !== 'PLAIN' || !TEXT_SETTING.test(setting)) return undefined;
  if (setting.endsWith('key_prefix') && isMisreadPrefix(scalar, isContainerFile)) return NEEDS_QUOTES;
  const isNormalized = (typeof value === 'number' || typeof value === 'boolean') && String(value) !== source;
  return isNormalized || (source === '' && anchor !== undefined) ? NEEDS_QUOTES : undefined;
}

const isMisreadPrefix = ({ source = '', tag, comment }: Scalar, isContainerFile: boolean): boolean =>
  source === '' ? /^\S/.test(comment ?? '') : isContainerFile && !tag && (DATE.test(source) || NUMBER.test(source));
