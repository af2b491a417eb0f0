import { Observable, useObservable } from './observable.js';
import { pageAddress } from './page-address.js';

export { pageAddress } from './page-address.js';

/** Where the page is: `#/nodes/abc?state=down` has the segments `nodes` and `abc`. */
export interface PageRoute {
  segments: readonly string[];
  query: URLSearchParams;
}

function currentRoute(): PageRoute {
  const [path = '', query = ''] = location.hash.replace(/^#\/?/, '').split('?', 2);
  const segments = path.split('/').filter((segment) => segment !== '');
  return { segments: segments.map(decodeSegment), query: new URLSearchParams(query) };
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

const route = new Observable(currentRoute());
addEventListener('hashchange', () => route.set(currentRoute()));

export function useRoute(): PageRoute {
  return useObservable(route);
}

/** Changes a parameter of the page's address, without a new entry in the browser's history; '' removes it. */
export function setQuery(name: string, value: string): void {
  const { segments, query } = currentRoute();
  if (value === '') query.delete(name);
  else query.set(name, value);
  const text = query.toString();
  history.replaceState(null, '', pageAddress(...segments) + (text === '' ? '' : `?${text}`));
  route.set(currentRoute());
}
