import type { ServiceSpecInit } from '../../../../src/model/types.js';

export function service(Name: string, sources: readonly string[], more: ServiceSpecInit = {}, Args: string[] = []) {
  const Mounts = sources.map((Source, at) => ({ Type: 'volume', Source, Target: `/data${at}` }));
  return { Name, ...more, TaskTemplate: { ...more.TaskTemplate, ContainerSpec: { Image: 'db', Mounts, Args } } };
}

export const replicas = (Replicas: number) => ({ Mode: { Replicated: { Replicas } } });

/** Services that use a volume whose name begins with `data`. The first is `db`; the others begin with that name. */
export const setups: Record<string, (db: string, data: string) => ServiceSpecInit[]> = {
  'one replica': (db, data) => [service(db, [data])],
  'two replicas': (db, data) => [service(db, [data], replicas(2))],
  'a template': (db, data) => [service(db, [`${data}-{{.Task.Slot}}`], replicas(5))],
  'two services': (db, data) => [service(db, [data]), service(`${db}-reader`, [data])],
  'two volumes': (db, data) => [service(db, [data, `${data}-log`])],
  'a chain': (db, data) => [service(db, [data, `${data}-log`]), service(`${db}-shipper`, [`${data}-log`])],
  'a sidecar': (db, data) => [
    service(db, [data]),
    service(`${db}-side`, [], { Labels: { 'shoal.pid': `service:${db}` } }),
  ],
  'a sidecar with the volume': (db, data) => [
    service(db, []),
    service(`${db}-side`, [data], { Labels: { 'shoal.pid': `service:${db}` } }),
  ],
  'a sidecar with its own volume': (db, data) => [
    service(db, [data]),
    service(`${db}-side`, [`${data}-log`], { Labels: { 'shoal.pid': `service:${db}` } }),
  ],
  'at most one': (db, data) => [service(db, [data], { Labels: { 'shoal.at-most-one': 'true' } })],
  'start-first': (db, data) => [service(db, [data], { UpdateConfig: { Parallelism: 1, Order: 'start-first' } })],
  'a published port': (db, data) => [service(db, [data], { EndpointSpec: { Ports: [{ TargetPort: 5432 }] } })],
  'no restarts': (db, data) => [service(db, [data], { TaskTemplate: { RestartPolicy: { Condition: 'none' } } })],
  'no replicas': (db, data) => [service(db, [data])],
  'a job': (db, data) => [
    service(db, [data]),
    service(`${db}-job`, [data], { Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } } }, ['sleep 1']),
  ],
};
