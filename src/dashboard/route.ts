/** Hash-based routing, such as `#/work/w1?status=failed`. Links and the back button need no extra handling. */
import { useEffect, useState } from 'preact/hooks';
import { withQuery } from './api.ts';
import { type Moment, momentAt, readMoment } from './moment.ts';

export interface Route {
  /** The name of the view, such as `work`. */
  readonly view: string;
  /** The id of the selected object, such as `w1`. Empty for the list. */
  readonly id: string;
  readonly query: URLSearchParams;
}

export function readRoute(hash: string): Route {
  const [path = '', query = ''] = hash.replace(/^#\/?/, '').split('?', 2);
  const [view = '', ...rest] = path.split('/');
  return { view, id: tryDecode(rest.join('/')), query: new URLSearchParams(query) };
}

function tryDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => readRoute(location.hash));
  useEffect(() => {
    const follow = (): void => setRoute(readRoute(location.hash));
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}

type Query = Readonly<Record<string, string | undefined>>;

function addressOf(view: string, id: string, query: Query): string {
  const path = id === '' ? `#/${view}` : `#/${view}/${encodeURIComponent(id)}`;
  // Colons are legal in a fragment, and keep a shared time readable.
  return withQuery(path, query).replaceAll('%3A', ':');
}

/** Returns the address of a view, at the moment that the page shows. */
export function linkTo(view: string, id = '', query: Query = {}): string {
  return addressOf(view, id, { ...query, ...readMoment() });
}

/** Returns the present address with some parameters changed. An empty value removes a parameter. */
export function linkWith(changed: Query): string {
  const { view, id, query } = readRoute(location.hash);
  return addressOf(view, id, { ...Object.fromEntries(query), ...changed });
}

/** Returns the address of the same view at another moment. `{}` is the present. */
export function linkAt(moment: Moment): string {
  return linkWith({ at: '', at_time: '', ...moment });
}

export function setQuery(changed: Query): void {
  location.hash = linkWith(changed);
}

/** Shows the same view at a time, in milliseconds since 1970. */
export function showTime(time: number): void {
  location.hash = linkAt(time < Date.now() ? momentAt(Math.round(time)) : {});
}
