import { ShoalError } from '../../model/errors.js';
import type { LogSelection } from '../../model/types.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { wholeLog } from '../../worker/logs/log-search.js';
import { parseLogPattern } from '../../worker/logs/pattern-thread.js';
import { booleanParameter, type RequestContext } from '../http/request-context.js';

/** The parameters that all logs have: `follow`, `since`, `until`, `tail` and `grep`. Throws `invalid-argument`. */
export function parseLogFilters(context: RequestContext): LogSelection {
  const { query } = context;
  const Tail = query.get('tail') || 'all';
  if (Tail !== 'all' && parseUnsignedInteger(Tail, 999_999_999) === undefined) {
    throw new ShoalError('invalid-argument', 'tail value must be a positive integer or "all"');
  }
  const instant = (name: string) => {
    const text = query.get(name) || '0';
    if (!/^\d{1,12}(\.\d{1,9})?$/.test(text)) {
      throw new ShoalError('invalid-argument', `${name}: must be a Unix timestamp`);
    }
    return text;
  };
  const pattern = query.get('grep');
  if (pattern) parseLogPattern(pattern);
  return {
    ...wholeLog,
    Tail,
    Follow: booleanParameter(context, 'follow'),
    Since: instant('since'),
    Until: instant('until'),
    Patterns: pattern ? [pattern] : [],
  };
}

/** The same with the streams and details of containers. */
export function parseLogQuery(context: RequestContext): LogSelection {
  const Stdout = booleanParameter(context, 'stdout');
  const Stderr = booleanParameter(context, 'stderr');
  if (!Stdout && !Stderr) {
    throw new ShoalError('invalid-argument', 'Bad parameters: you must choose at least one stream (stdout, stderr)');
  }
  return { ...parseLogFilters(context), Stdout, Stderr, Details: booleanParameter(context, 'details') };
}
