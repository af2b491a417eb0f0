import { tryParseJSON } from '../../model/text.js';

/**
 * A request's target with other values for one of its filters; none removes it. Unchanged if it has no such filter, or filters of which the engine
 * says what is wrong with them.
 */
export async function changeFilter(
  target: string,
  name: string,
  change: (values: string[]) => string[] | Promise<string[]>,
): Promise<string> {
  const [path, search] = target.split(/\?(.*)/s);
  const query = new URLSearchParams(search);
  const filters = tryParseJSON(query.get('filters') || '{}') as Record<string, unknown> | null | undefined;
  const given = filters?.[name];
  if (typeof given !== 'object' || given === null) return target;
  // Engines take `["a"]` and `{"a":true}`, but only one of the forms for all filters of a request.
  const isList = Array.isArray(given);
  const values = await change(isList ? given.map(String) : Object.keys(given));
  const changed = isList ? values : Object.fromEntries(values.map((value) => [value, true]));
  query.set('filters', JSON.stringify({ ...filters, [name]: values.length === 0 ? undefined : changed }));
  return `${path}?${query}`;
}
