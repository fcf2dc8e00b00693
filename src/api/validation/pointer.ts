/** Writes the path of a value as a JSON pointer (RFC 6901). */

/** Longer field names are truncated in pointers, because every error below a field repeats its name. */
const NAME_LENGTH_MAX = 128;

export function pointerTo(path: readonly PropertyKey[]): string {
  return path
    .map(
      (name) =>
        `/${cut(String(name), NAME_LENGTH_MAX).replaceAll('~', '~0').replaceAll('/', '~1')}`,
    )
    .join('');
}

export function cut(whole: string, length: number): string {
  const text = whole.length > length ? `${whole.slice(0, length)}…` : whole;
  // Replace lone surrogates with U+FFFD, because strict JSON parsers reject them.
  return Buffer.from(text).toString();
}
