import type { HttpStatusRange } from '../../../../model/types.js';
import { defaultCompression } from '../../routes/middleware-steps.js';
import { below, listOf } from '../options.js';
import { type Kind, leftOut, only, wholeNumberOf } from './kind.js';

// The middlewares that change the bodies of responses. They guard nothing, so no wrong value refuses a route.

export const compress: Kind = {
  options: /^/,
  translate(options) {
    const typesOf = (name: string) => listOf(options, name).map((type) => type.split(';')[0]!.trim().toLowerCase());
    const encodings = listOf(options, 'encodings');
    if (options.get('') === 'false') return { steps: [] };
    const Compression = {
      MinBytes: wholeNumberOf(options, 'minresponsebodybytes') || defaultCompression.MinBytes,
      IncludedTypes: typesOf('includedcontenttypes'),
      ExcludedTypes: typesOf('excludedcontenttypes'),
    };
    const steps = [{ Compression }];
    return encodings.some((one) => one !== 'gzip') ? { steps, note: 'compresses with gzip only' } : { steps };
  },
};

function statusRangeOf(text: string, Replacement = 0): HttpStatusRange {
  const [, first = 0, last = first] = /^(\d{3})(?:-(\d{3}))?$/.exec(text) ?? [];
  return { First: Number(first), Last: Number(last), Replacement };
}

export const errorPages: Kind = {
  options: /^(?:status|statusrewrites\..+|service|query)$/,
  translate(options, { backendOf }) {
    const service = options.get('service');
    const backend = service ? backendOf(service) : 'it names no service';
    const Statuses = listOf(options, 'status').map((text) => statusRangeOf(text));
    const Rewrites = [...below(options, 'statusrewrites')].map(([text, status]) => statusRangeOf(text, Number(status)));
    if (typeof backend === 'string') return leftOut(backend);
    if (
      [...Statuses, ...Rewrites].some(({ First }) => First === 0) ||
      Rewrites.some(({ Replacement }) => !/^[2-5]\d\d$/.test(`${Replacement}`))
    )
      return leftOut('it needs statuses such as 404 or 500-599');
    const Target = options.get('query') ?? '/';
    return only({ ErrorPages: { Backend: { ...backend, Sticky: null }, Target, Statuses, Rewrites } });
  },
};
