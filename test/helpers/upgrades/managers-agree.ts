import assert from 'node:assert/strict';
import { RaftLogReader } from '../../../src/daemon/state/raft-log-reader.js';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { eventually } from '../eventually.js';
import { api } from '../lab.js';
import type { ListedNode } from '../service.js';

const lists = [
  'nodes',
  'services',
  'tasks',
  `networks?filters=${encodeURIComponent('{"scope":["swarm"]}')}`,
  'secrets',
  'configs',
];
/** Of the cluster; managers of 0.1.0 do not show it. */
const newFields = ['TunnelSubnet'];
/** How long nothing may be written before the managers are read, so that each has applied its whole log. */
const rest_ms = 3_000;

/** What a manager stores of its Raft log. */
export async function raftLog(lab: Lab, host: Host) {
  const reader = await RaftLogReader.at(lab.layout.host(host.index).stateDirectory);
  const { hardState, last, damage } = await reader.inspect();
  if (damage !== undefined) throw new Error(`${host.name}: ${damage}`);
  return { term: hardState.term, last: last.index };
}

/** Compares all that the managers answer, read while nothing is written. A timer may write at any moment, as at the end of an update. */
export async function managersAgree(lab: Lab, managers: readonly Host[]): Promise<void> {
  const logs = () => Promise.all(managers.map((host) => raftLog(lab, host)));
  let states: Record<string, unknown>[] = [];
  await eventually(async () => {
    const before = await logs();
    await new Promise((resolve) => setTimeout(resolve, rest_ms));
    states = await Promise.all(managers.map(stateOf));
    const after = await logs();
    const [from, to] = [before, after].map((each) => each.map(({ last }) => last)) as [number[], number[]];
    if (new Set([...from, ...to]).size > 1) return `the logs ended at ${from}, and now at ${to}`;
    const doubting = managers.find((_, at) => listsUnreachable(states[at]!));
    return doubting && `${doubting.name} lists a manager as unreachable`;
  });
  const [first, ...others] = states;
  for (const [at, state] of others.entries()) {
    assert.deepEqual(state, first, `${managers[at + 1]!.name} and ${managers[0]!.name}`);
  }
}

/** Reachability is not in the log: a follower has it from the leader's last report, which is about one heartbeat period old at most. */
function listsUnreachable({ nodes }: Record<string, unknown>): boolean {
  return [...(nodes as Map<string, ListedNode>).values()].some(
    ({ ManagerStatus }) => ManagerStatus?.Reachability === 'unreachable',
  );
}

async function stateOf(host: Host): Promise<Record<string, unknown>> {
  const read = async (path: string) => {
    const { status, body } = await api<object>(host, 'GET', path);
    assert.equal(status, 200, `${host.name}: GET ${path}: ${JSON.stringify(body)}`);
    for (const field of newFields) delete (body as Record<string, unknown>)[field];
    return Array.isArray(body) ? new Map(body.map((object) => [object.ID ?? object.Id, object])) : body;
  };
  return Object.fromEntries(await Promise.all(['swarm', ...lists].map(async (path) => [path, await read(`/${path}`)])));
}
