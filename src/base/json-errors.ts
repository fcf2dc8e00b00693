/** Locates syntax errors in handwritten JSON. Messages never quote a value, because the value may be a secret. */

const POSITION = / (?:in|after) JSON at position (\d+).*$/s;
const UNPLACED = 'Unexpected token';

function errorOf(text: string): string {
  try {
    JSON.parse(text);
    return '';
  } catch (error) {
    return (error as SyntaxError).message;
  }
}

/** Describes the syntax error in `text` as `line 3: …`. The parser stops at most one line after the mistake. */
export function describeSyntaxError(text: string): string {
  const message = errorOf(text);
  const position = positionOf(message, text);
  return `line ${lineAt(text, position)}: ${causeAt(text, position) ?? explainParserMessage(message)}`;
}

function positionOf(message: string, text: string): number {
  const [, position] = POSITION.exec(message) ?? [];
  if (position !== undefined) return Number(position);
  return message.startsWith(UNPLACED) ? unexpectedAt(text) : text.trimEnd().length;
}

/**
 * Returns the position of an unexpected token, which V8 does not report. The token is at the end of the shortest prefix
 * that fails with the same error.
 */
function unexpectedAt(text: string): number {
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (errorOf(text.slice(0, middle + 1)).startsWith(UNPLACED)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * Common mistakes. Each pattern is matched against the last non-blank character before the error and the character at
 * it.
 */
const CAUSES = [
  [/^,[\]}]/, 'a comma follows the last item; remove it'],
  [/[/#]$/, 'JSON has no comments; remove this one'],
  [/['“”]$/, 'JSON takes only straight double quotes; replace these'],
  [/^\\/, 'a backslash starts an escape; write two of them'],
] as const;

function causeAt(text: string, position: number): string | undefined {
  const around = text.slice(0, position).trimEnd().slice(-1) + text.charAt(position);
  return CAUSES.find(([form]) => form.test(around))?.[1];
}

function explainParserMessage(message: string): string {
  if (POSITION.test(message)) return message.replace(POSITION, '');
  return message.startsWith(UNPLACED)
    ? 'a value is expected; put text in double quotes, and write true and false in lower case'
    : 'the text ends too early; complete it';
}

export interface JsonMember {
  readonly name: string;
  readonly line: number;
}

const STRING = /("(?:[^"\\]|\\.)*")(\s*:)?/g;

/** Returns the members of a flat JSON object in source order, including duplicates that `JSON.parse` drops. */
export function membersOf(text: string): readonly JsonMember[] {
  const names = [...text.matchAll(STRING)].filter(([, , colon]) => colon !== undefined);
  return names.map(({ 1: name, index }) => ({
    name: JSON.parse(String(name)) as string,
    line: lineAt(text, index),
  }));
}

/** Returns the 1-based line number of `position`. */
export function lineAt(text: string, position: number): number {
  return text.slice(0, position).split(/\r\n?|\n/).length;
}
