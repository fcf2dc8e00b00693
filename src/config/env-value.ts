/**
 * Strips quotes and comments from environment values. A shell removes them when it reads an env file, but Docker and
 * Kubernetes pass them through.
 */

/** Matches a value in straight or typographic quotes, optionally followed by a comment. */
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|“([^”]*)”)(?:\s+#.*)?$/;
/** Matches a trailing comment. A `#` before a digit, as in `run #1`, is part of the value. */
const COMMENT = /(?:\s+#(?!\d)|^#\s).*$/s;

/** Removes surrounding whitespace and quotes. */
export function unquote(text: string): string {
  // At most one capture group matches, so joining the groups yields its text.
  return (QUOTED.exec(text.trim())?.slice(1).join('') ?? text).trim();
}

/** Removes a trailing comment from an unquoted value. Returns a quoted value unchanged. */
export function withoutComment(text: string): string {
  return QUOTED.test(text.trim()) ? text : text.replace(COMMENT, '');
}

/** Cleans the value of a variable that is not a node setting. Returns '' if the variable is unset. */
export function envValue(text = ''): string {
  return unquote(withoutComment(text));
}
