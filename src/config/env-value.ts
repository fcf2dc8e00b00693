/** A shell takes quotes and comments off the lines of an env file. Docker and Kubernetes pass them on. */

/** In quotes, also those of a word processor, and perhaps with a comment behind them. */
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|“([^”]*)”)(?:\s+#.*)?$/;
/** `run #1` is a name. */
const COMMENT = /(?:\s+#(?!\d)|^#\s).*$/s;

/** The text without the spaces and quotes around it. */
export function unquoted(text: string): string {
  // Only one of the groups has matched.
  return (QUOTED.exec(text.trim())?.slice(1).join('') ?? text).trim();
}

/** A `#` inside quotes starts no comment. */
export function withoutComment(text: string): string {
  return QUOTED.test(text.trim()) ? text : text.replace(COMMENT, '');
}

/** The value of a variable that is no setting of a node; empty if it is not set. */
export function envValue(text = ''): string {
  return unquoted(withoutComment(text));
}
