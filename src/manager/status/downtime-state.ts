import { isStopped } from '../../model/service/downtime.js';
import type { DowntimeState, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isTaskEnded } from '../reconcile/slots/task-state.js';
import { isNodeUp } from './service-slots.js';

/** Undefined without planned downtime. A stop does not wait for nodes that are down: they stop their tasks when they return. */
export function downtimeStateOf(view: View, service: Service): DowntimeState | undefined {
  if (!service.Stop) return service.Maintenance?.IsOn ? 'maintenance' : undefined;
  if (!isStopped(service)) return 'starting';
  const mayRun = [...view.tasksOfService(service.ID)].some((task) => !isTaskEnded(task) && isNodeUp(view, task.NodeID));
  return mayRun || service.Stop.Phase === 'requested' ? 'stopping' : 'stopped';
}
