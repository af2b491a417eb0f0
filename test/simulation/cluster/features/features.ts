import type { Service, Task } from '../../../../src/model/types.js';
import { imageFeatures } from './images/mix.js';
import { notificationFeatures } from './notifications/mix.js';
import { hasFailed } from './promises/promise.js';
import { stateOf } from './versions.js';

/** Keys of a service in a compose file. Those of several features are merged. */
export type ComposeKeys = Record<string, unknown>;

export interface Draw {
  oneOf<T>(choices: readonly T[]): T;
  /** The service's number in the file. */
  at: number;
  /** The services before it, with the conditions that one may wait for. */
  earlier: readonly { name: string; conditions: readonly string[] }[];
}

export interface Feature {
  /** Undefined: it cannot be had now. */
  keys(draw: Draw): ComposeKeys | undefined;
  /** Features that a service cannot have beside it. */
  excludes?: readonly string[];
  /** The daemon cannot give it to a service that exists, nor take it away. */
  isFixed?: boolean;
  /** The service's tasks end by themselves. */
  ends?: boolean;
  /** Whether a service that has the feature shows it at work, and not only declared. Some seed must see that. */
  isAtWork(service: Service, tasks: readonly Task[]): boolean;
}

export const period_ms = 20_000;
export const downDelay_ms = 10_000;
export const requestsOfReplica = 100;

const ofReplicas = ['autoscaling', 'scaleToZero', 'canaries'];
const ofUpdates = ['startFirst', 'stopFirst', 'pace', 'rollsBack', 'continues'];
const labels = (all: Record<string, string>) => ({ deploy: { labels: all } });
const update = (update_config: ComposeKeys) => ({ deploy: { update_config } });
const reserve = (cpus: string) => ({ resources: { reservations: { cpus } } });
const scaling = (min: number, max: number) => ({
  'shoal.scale.min': String(min),
  'shoal.scale.max': String(max),
  'shoal.scale.requests': String(requestsOfReplica),
  'shoal.scale.down-delay': `${downDelay_ms}ms`,
});
const port = (at: number) => ({ ports: [`${8000 + at}:80`] });
const running = (tasks: readonly Task[]) => tasks.filter(({ Status }) => Status?.State === 'running');
const hasCompleted = (_: Service, tasks: readonly Task[]) => tasks.some(({ Status }) => Status?.State === 'complete');
const runsTwiceInASlot = (_: Service, tasks: readonly Task[]) =>
  new Set(running(tasks).map(({ Name }) => Name)).size < running(tasks).length;

function dependency({ oneOf, earlier }: Draw, restart: boolean): ComposeKeys | undefined {
  if (earlier.length === 0) return undefined;
  const { name, conditions } = oneOf(earlier);
  return { depends_on: { [name]: { condition: oneOf(conditions), restart } } };
}

/** All that a service can ask for. A new feature joins the mix with an entry here; what it promises goes into promises/. */
export const features: Readonly<Record<string, Feature>> = {
  global: {
    excludes: [...ofReplicas, 'job', 'cronjob'],
    isFixed: true,
    keys: () => ({ deploy: { mode: 'global', replicas: undefined } }),
    isAtWork: (_, tasks) => running(tasks).length > 3,
  },
  job: {
    excludes: [...ofReplicas, ...ofUpdates, 'schedule', 'cronjob'],
    isFixed: true,
    ends: true,
    keys: ({ oneOf }) => ({
      deploy: oneOf([{ mode: 'replicated-job' }, { mode: 'global-job', replicas: undefined }]),
    }),
    isAtWork: hasCompleted,
  },
  schedule: {
    excludes: [...ofReplicas, 'cronjob'],
    ends: true,
    keys: ({ oneOf }) =>
      labels({
        'shoal.schedule': `@every ${period_ms}ms`,
        'shoal.schedule.overlap': oneOf(['skip', 'allow', 'replace']),
      }),
    isAtWork: hasCompleted,
  },
  cronjob: {
    excludes: ofReplicas,
    isFixed: true,
    ends: true,
    keys: ({ oneOf }) => ({
      deploy: {
        replicas: 0,
        restart_policy: { condition: 'none' },
        labels: {
          'swarm.cronjob.enable': 'true',
          'swarm.cronjob.schedule': `*/${period_ms / 1000} * * * * *`,
          'swarm.cronjob.skip-running': oneOf(['true', 'false']),
          'swarm.cronjob.replicas': oneOf(['1', '2']),
        },
      },
    }),
    isAtWork: hasCompleted,
  },
  autoscaling: {
    excludes: ['scaleToZero'],
    keys: ({ oneOf, at }) => ({ ...port(at), ...labels(scaling(oneOf([1, 2]), 4)) }),
    isAtWork: ({ ScaleStatus }) => ScaleStatus?.Changes.some(({ From, To }) => To < From) === true,
  },
  scaleToZero: {
    keys: ({ oneOf, at }) => ({ ...port(at), ...labels(scaling(0, oneOf([1, 3]))) }),
    isAtWork: ({ ScaleStatus }) => ScaleStatus?.Changes.some(({ From }) => From === 0) === true,
  },
  canaries: {
    keys: ({ oneOf, at }) => ({
      ...port(at),
      ...labels({
        'shoal.canary.replicas': oneOf(['1', '2']),
        'shoal.canary.duration': '10s',
        'shoal.canary.promote': oneOf(['auto', 'manual']),
      }),
    }),
    isAtWork: ({ CanaryStatus }) => CanaryStatus?.State === 'promoted',
  },
  dependsOn: {
    excludes: ['restartsWithOther'],
    keys: (draw) => dependency(draw, false),
    isAtWork: (_, tasks) => tasks.some(({ NodeID, Spec }) => NodeID === '' && !Spec?.Resources?.Reservations),
  },
  restartsWithOther: {
    keys: (draw) => dependency(draw, true),
    isAtWork: ({ Spec }) => !Spec?.Mode?.ReplicatedJob && (Spec?.TaskTemplate?.ForceUpdate ?? 0) > 0,
  },
  reservation: {
    excludes: ['priority'],
    keys: ({ oneOf }) => ({ deploy: reserve(oneOf(['1', '1.5', '2'])) }),
    isAtWork: (_, tasks) => tasks.some(({ PreemptedBy }) => PreemptedBy !== ''),
  },
  priority: {
    keys: ({ oneOf }) => ({
      deploy: { ...reserve(oneOf(['1.5', '2'])), labels: { 'shoal.priority': oneOf(['10', '20']) } },
    }),
    isAtWork: (_, tasks) => tasks.some(({ AwaitedTaskIDs }) => AwaitedTaskIDs.length > 0),
  },
  binpack: {
    keys: () => labels({ 'shoal.placement': 'binpack' }),
    isAtWork: (_, tasks) => new Set(running(tasks).map(({ NodeID }) => NodeID)).size < running(tasks).length,
  },
  rebalancing: {
    excludes: ['global', 'job', 'schedule', 'cronjob', 'binpack', 'volume', 'staysPut'],
    keys: () => ({ deploy: { replicas: 5 } }), // every service has it; with so many there is something to move
    isAtWork: (_, tasks) => tasks.some(({ Rebalancing }) => Rebalancing === 'moving'),
  },
  staysPut: {
    keys: () => labels({ 'shoal.rebalance': 'off' }),
    isAtWork: (_, tasks) => running(tasks).length > 1,
  },
  volume: {
    keys: ({ at }) => ({ volumes: [`data${at}:/data`] }),
    isAtWork: (_, tasks) => tasks.some(({ ExpectedVolumes }) => ExpectedVolumes.length > 0),
  },
  port: {
    keys: ({ at }) => port(at),
    isAtWork: ({ Endpoint }, tasks) => Endpoint?.Ports.length === 1 && running(tasks).length > 0,
  },
  httpRoute: {
    excludes: ['job', 'schedule', 'cronjob'],
    keys: ({ oneOf, at }) =>
      labels({
        'shoal.http.host': `s${at}.test`,
        'shoal.http.port': oneOf(['80', '3000']),
        'shoal.http.certificate': 'off',
      }),
    isAtWork: (_, tasks) => running(tasks).some(({ Status }) => Status?.Addresses.some(({ LocalOnly }) => LocalOnly)),
  },
  ...notificationFeatures,
  healthcheck: {
    keys: () => ({ healthcheck: { test: ['CMD', 'true'], interval: '2s' } }),
    isAtWork: (_, tasks) => running(tasks).length > 0,
  },
  stopFirst: {
    keys: () => update({ order: 'stop-first' }),
    isAtWork: (service) => stateOf(service) === 'completed',
  },
  startFirst: {
    excludes: ['stopFirst'],
    keys: () => update({ order: 'start-first' }),
    isAtWork: runsTwiceInASlot,
  },
  pace: {
    keys: ({ oneOf }) => update({ parallelism: oneOf([0, 1, 2]), delay: oneOf(['0s', '4s']) }),
    isAtWork: (service) => stateOf(service) === 'completed',
  },
  rollsBack: {
    excludes: ['continues'],
    keys: () => update({ failure_action: 'rollback' }),
    isAtWork: (service) => stateOf(service) === 'rollback_started' && service.PreviousSpec === null,
  },
  continues: {
    keys: () => update({ failure_action: 'continue' }),
    isAtWork: (service, tasks) => stateOf(service) === 'updating' && tasks.some(hasFailed),
  },
  ...imageFeatures,
};
