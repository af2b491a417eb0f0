import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { isOneOf } from '../../../model/collections.js';
import { isAutoscaled } from '../../../model/service/autoscaling.js';
import { useCluster } from '../../data/live-connection.js';
import { setQuery, useRoute } from '../../data/route.js';
import { mayAct } from '../../data/session.js';
import { loadService, type ServiceObject } from '../api-objects.js';
import { ChangeDialog, type ObjectChange } from './change-dialog.js';
import { rollbackLabel, rollbackWarning } from './rollback.js';
import {
  hasSameSpec,
  pauseUpdate,
  promoteCanaries,
  removeService,
  restartTasks,
  resumeUpdate,
  rollBack,
} from './service-changes.js';
import { ImageDialog, ScaleDialog } from './service-forms.js';

/** The parameter of the address that opens a dialog, so that it can be linked. */
const parameter = 'change';

interface Action {
  name: string;
  label: string;
  isOffered?: (service: ServiceRow, details: ServiceObject | undefined) => boolean;
  isDangerous?: boolean;
}

const stateOf = ({ health }: ServiceRow) => health.Update?.State ?? '';

const isJobRow = ({ mode }: ServiceRow) => mode.endsWith('-job');

const actions: readonly Action[] = [
  {
    name: 'promote',
    label: 'Promote canaries',
    isOffered: ({ canaries }) => isOneOf(canaries?.state, ['observing', 'passed']),
  },
  {
    name: 'pause',
    label: 'Pause update',
    isOffered: (service) => isOneOf(stateOf(service), ['updating', 'rollback_started']),
  },
  {
    name: 'resume',
    label: 'Continue update',
    isOffered: (service) => isOneOf(stateOf(service), ['paused', 'rollback_paused']),
  },
  {
    name: 'scale',
    label: 'Scale',
    isOffered: ({ mode }, details) => mode.startsWith('replicated') && !isAutoscaled(details?.Spec?.Labels ?? {}),
  },
  { name: 'image', label: 'Change image' },
  { name: 'restart', label: 'Restart', isOffered: (service) => !isJobRow(service) },
  { name: 'run', label: 'Run now', isOffered: (service) => isJobRow(service) },
  { name: 'rollback', label: 'Roll back', isOffered: (_, details) => rollbackLabel(details) !== '' },
  { name: 'remove', label: 'Remove', isDangerous: true },
];

/** The buttons that change a service, for users who may. */
export function ServiceActions({ service, details }: { service: ServiceRow; details: ServiceObject | undefined }) {
  const open = useRoute().query.get(parameter) ?? '';
  const offered = mayAct('operate') ? actions.filter(({ isOffered }) => isOffered?.(service, details) ?? true) : [];
  // What most want after a bad update comes first.
  const mainAction = isStoppedByFailures(service) ? 'rollback' : undefined;
  offered.sort((a, b) => Number(b.name === mainAction) - Number(a.name === mainAction));
  return (
    <>
      {offered.length > 0 && (
        <div class="actions" role="toolbar" aria-label="Change this service">
          {offered.map(({ name, label, isDangerous }) => (
            <button
              key={name}
              type="button"
              class={isDangerous ? 'danger' : name === mainAction ? 'primary' : ''}
              onClick={() => setQuery(parameter, name)}
            >
              {name === 'rollback' ? rollbackLabel(details) : label}
            </button>
          ))}
        </div>
      )}
      {actions.some(({ name }) => name === open) && <ServiceDialog key={open} service={service} name={open} />}
    </>
  );
}

function isStoppedByFailures({ health: { Update } }: ServiceRow): boolean {
  return Update?.State === 'paused' && !Update.IsByUser;
}

/** Changes that need no more than the user's consent. `title` is followed by the service's name. */
const simpleChanges = {
  promote: { title: 'Promote the canaries of', request: promoteCanaries, action: 'Promote', done: 'Canaries promoted' },
  pause: { title: 'Pause the update of', request: pauseUpdate, action: 'Pause', done: 'Update paused' },
  resume: { title: 'Continue the update of', request: resumeUpdate, action: 'Continue', done: 'Update continued' },
  restart: { title: 'Restart', request: restartTasks, action: 'Restart', done: 'Restart started' },
  run: { title: 'Run', request: restartTasks, action: 'Run now', done: 'Run started' },
  remove: { title: 'Remove', request: removeService, action: 'Remove', done: 'Service removed' },
};

function ServiceDialog({ service, name }: { service: ServiceRow; name: string }) {
  const cluster = useCluster();
  const onClose = () => setQuery(parameter, '');
  const change: Omit<ObjectChange<ServiceObject>, 'title'> = {
    service: service.name,
    role: 'operate',
    load: () => loadService(service.id),
    isSame: hasSameSpec,
  };
  if (name === 'scale') return <ScaleDialog service={service} change={change} onClose={onClose} />;
  if (name === 'image') return <ImageDialog service={service} change={change} onClose={onClose} />;
  if (name === 'rollback') {
    return (
      <ChangeDialog
        change={{ ...change, title: `Roll back ${service.name}` }}
        request={rollBack}
        requestKey={name}
        action={(object) => rollbackLabel(object) || 'Roll back'}
        warning={(object) => rollbackWarning(cluster, service, object)}
        done="Rollback started"
        onClose={onClose}
      />
    );
  }
  // An address may name either; the request is the same.
  const fitting = ['restart', 'run'].includes(name) ? (isJobRow(service) ? 'run' : 'restart') : name;
  const { title, ...simple } = simpleChanges[fitting as keyof typeof simpleChanges];
  return (
    <ChangeDialog
      {...simple}
      change={{ ...change, title: `${title} ${service.name}` }}
      requestKey={name}
      isDangerous={name === 'remove'}
      onClose={onClose}
    />
  );
}
