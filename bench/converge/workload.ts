import { machineSeconds } from '../cpu-time.js';

export const image = 'shoal/web:1';
export const command = ['sh', '-c', "trap 'exit 0' TERM; sleep 100000 & wait"]; // ends at once on SIGTERM, so a stop measures the orchestrator
export const steps = ['create', 'scale', 'replace', 'remove'] as const;
export type StepTimes = Record<(typeof steps)[number], number>;

/** A service of these containers; changing `force` replaces all of them at once. */
export function serviceSpec(name: string, replicas: number, force: number, from = image): object {
  return {
    Name: name,
    TaskTemplate: { ContainerSpec: { Image: from, Command: command }, ForceUpdate: force },
    Mode: { Replicated: { Replicas: replicas } },
    UpdateConfig: { Parallelism: 0, Order: 'stop-first' },
  };
}

export interface ListedTask {
  NodeID?: string;
  Status: { State: string; Err?: string };
  Spec: { ForceUpdate?: number };
}

export interface ExpectedTasks {
  count: number;
  force?: number;
  /** Id of a node that is gone. */
  without?: string;
}

/** Lists the tasks of the service `bench` with the desired state running. */
export const tasksPath = `/tasks?filters=${encodeURIComponent('{"service":{"bench":true},"desired-state":{"running":true}}')}`;

/** Why not exactly so many tasks of this generation run, those of a lost node not counted; undefined: they do. */
export function describeMissingTasks(
  tasks: readonly ListedTask[],
  { count, force = 0, without }: ExpectedTasks,
): string | undefined {
  const ready = tasks.filter(
    ({ Status, Spec, NodeID }) =>
      Status.State === 'running' && (Spec.ForceUpdate ?? 0) === force && (without === undefined || NodeID !== without),
  );
  if (ready.length === count) return undefined;
  return `${ready.length} of ${count} run: ${tasks.find(({ Status }) => Status.Err)?.Status.Err ?? ''}`;
}

/** Measures both sides, each first in every other round: engines get slower with every container they had. */
export async function alternate<T>(
  rounds: number,
  one: () => Promise<T>,
  other: () => Promise<T>,
): Promise<[T[], T[]]> {
  const results: [T[], T[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    const sides = [async () => results[0].push(await one()), async () => results[1].push(await other())];
    if (round % 2 === 1) sides.reverse();
    for (const measure of sides) await measure();
  }
  return results;
}

/** Duration of the work in ms, started on an idle machine: the kernel takes long to remove network namespaces. */
export async function timeWhenIdle(work: () => Promise<void>, idle_ms_max = 15_000): Promise<number> {
  await waitUntilIdle(idle_ms_max);
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** Gives up waiting after a while on a machine with other work: it slows down both sides alike. */
async function waitUntilIdle(idle_ms_max: number): Promise<void> {
  const until = performance.now() + idle_ms_max;
  for (let isBusy = true; isBusy && performance.now() < until;) {
    const before = machineSeconds();
    await new Promise((resolve) => setTimeout(resolve, 500));
    const after = machineSeconds();
    isBusy = after.idle - before.idle < 0.85 * (after.idle + after.busy - before.idle - before.busy);
  }
}

/** Polls until `check` reports no problem. The pauses grow, so that polling costs little of what is measured. */
export async function waitUntilSettled(check: () => Promise<string | undefined>): Promise<void> {
  const began = performance.now();
  for (;;) {
    const problem = await check();
    if (problem === undefined) return;
    const waited_ms = performance.now() - began;
    if (waited_ms > 120_000) throw new Error(`still after ${Math.round(waited_ms)} ms: ${problem}`);
    await new Promise((resolve) => setTimeout(resolve, Math.max(5, waited_ms / 50)));
  }
}
