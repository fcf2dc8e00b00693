/** Finds the line of an error that names its cause, and a key that is the same for errors with the same cause. */

const CAUSE = /error|exception|fatal|panic|killed|denied|not found|no such|no space|out of memory/i;
/** The frames of stack traces, which often contain the word `error` too. */
const FRAME = /^\s+(?:at |File "|raise |throw )/;
/** Paths, and words that contain a digit, such as sizes, addresses, times and ids. */
const VARYING = /[\d/]/;
const LINE_LENGTH_MAX = 300;

/** Returns the last line that names a cause, or else the last line. */
export function causeOf(error: string): string {
  const lines = error.split(/[\r\n]+/).filter((line) => line.trim() !== '');
  const cause = lines.findLast((line) => CAUSE.test(line) && !FRAME.test(line));
  // The cut may split a surrogate pair.
  return (cause ?? lines.at(-1) ?? '')
    .trim()
    .slice(0, LINE_LENGTH_MAX)
    .replace(/[\ud800-\udbff]$/, '');
}

/** Masks what differs between occurrences. A line that is only an exit code stays, because the code is the cause. */
export function signatureOf(cause: string, work_id: string): string {
  if (/^exit\D*\d+$/.test(cause)) return cause;
  const varies = (word: string): boolean =>
    VARYING.test(word) || word.replaceAll(/^\W|\W$/g, '') === work_id;
  return cause
    .split(/\s+/)
    .map((word) => (varies(word) ? '#' : word))
    .join(' ');
}
