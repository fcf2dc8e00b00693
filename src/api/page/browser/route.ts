/** Hash-based routing, such as `#/work/w1?status=failed`. Links and the back button need no extra handling. */
import { useEffect, useState } from 'preact/hooks';
import { withQuery } from './api.ts';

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

export function linkTo(
  view: string,
  id = '',
  query: Readonly<Record<string, string>> = {},
): string {
  const path = id === '' ? `#/${view}` : `#/${view}/${encodeURIComponent(id)}`;
  return withQuery(path, query);
}
