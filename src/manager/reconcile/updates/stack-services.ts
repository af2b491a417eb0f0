import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';
import { memoizedByState, type View } from '../../../store/view.js';

const stacksOf = memoizedByState((view) => Map.groupBy([...view.list('Service')], stackOf));

/** The services of the same stack, the given one included. All services of a plan share one pass over the cluster. */
export const stackServicesOf = (view: View, service: Service): readonly Service[] =>
  stacksOf(view).get(stackOf(service)) ?? [service];
