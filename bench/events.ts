import { EventHistory } from '../src/manager/event-store/event-history.js';
import type { TransactionInit } from '../src/model/types.js';
import { Store } from '../src/store/store.js';
import { encodeTransaction } from '../src/store/transaction-codec.js';
import { median, printTable } from './figures.js';

const entries = 15_000;
const Actor = { Kind: 'token', Name: 'ci', User: 'ada', Message: 'Release the new cart', Commit: 'a'.repeat(40) };
const writeService = (Action: string, at: number) => [
  { Action, Service: { ID: 'web', Spec: { Name: 'web', TaskTemplate: { ContainerSpec: { Image: `web:${at}` } } } } },
];
const workloads: Record<string, (at: number) => TransactionInit> = {
  'update by a user': (at) => ({ Actor, Operations: writeService(at === 0 ? 'create' : 'update', at) }),
  'automatic update': (at) => ({ Operations: writeService('update', at) }),
  shell: (at) => ({ Actor, Activity: { ID: String(at), Type: 'service', Action: 'exec', ObjectID: 'web' } }),
  task: (at) => ({ Operations: [{ Action: 'create', Task: { ID: String(at), ServiceID: 'web' } }] }),
};

/** What a full event history adds to applying a Raft entry, and to a snapshot. */
export async function run(): Promise<void> {
  const history = new EventHistory(Date.now);
  const stores = [new Store(), new Store(undefined, undefined, history)];
  const rows = Object.entries(workloads).map(([name, transactionOf]) => {
    const data = Array.from({ length: entries }, (_, at) =>
      encodeTransaction({ Time: new Date().toISOString(), ...transactionOf(at) }),
    );
    const cells = stores.map((store) => {
      const times_ms = data.map((entry) => {
        const start_ms = performance.now();
        store.apply(store.index + 1, entry);
        return performance.now() - start_ms;
      });
      return `${(median(times_ms.slice(-entries / 3)) * 1000).toFixed(1)} µs`;
    });
    return [name, ...cells];
  });
  printTable(['entry', 'without events', 'with events'], rows);
  const start_ms = performance.now();
  const { length } = Buffer.concat([...history.save()]);
  console.log(`a snapshot grows by ${(length / 1e6).toFixed(1)} MB and ${Math.round(performance.now() - start_ms)} ms`);
}
