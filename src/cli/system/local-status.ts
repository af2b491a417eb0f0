import type { LocalStatus, PeerStatus } from '../../model/status/local-status.js';
import type { CommandContext } from '../base/context.js';
import { DaemonError } from '../base/errors.js';
import { compareNames } from '../base/output/name-order.js';
import { describeProblem } from '../base/output/problem.js';
import { alignTable, oneLine } from '../base/output/table.js';
import { ago } from '../base/output/units.js';

const peerStates: Record<PeerStatus['State'], string> = {
  reporting: 'goes to the tasks that it reports as serving',
  unreachable: 'prefers other nodes: it is unreachable',
  unobserved: 'prefers other nodes: its daemon or engine is down, or its daemon was restarted',
  unknown: 'goes to its last known tasks: it does not report them',
};

/** Prints nothing, and returns false, if the node has a manager or is in no cluster. Templates are written for the cluster's status. */
export async function printStatusWithoutManager(
  { client, out, clock }: CommandContext,
  format: string,
  { isAppended = false } = {},
): Promise<boolean> {
  if (format !== '' && format !== 'json') return false;
  const status = await client.get<LocalStatus>('/shoal/status/node').catch((thrown: unknown) => {
    if (!(thrown instanceof DaemonError)) throw thrown;
  });
  if (!status || status.HasManager) return false;
  const shown = isAppended ? { ...status, Problems: [] } : status; // the cluster's status has said that there is no leader
  out.write(
    `${isAppended ? '\n' : ''}${format === 'json' ? JSON.stringify(status) : describeLocalStatus(shown, clock.now())}\n`,
  );
  return true;
}

function describeLocalStatus({ Problems, Tasks, Peers }: LocalStatus, now_ms: number): string {
  const table = (header: string[], rows: string[][]) =>
    rows.length === 0
      ? []
      : [
          alignTable([
            header,
            ...rows.sort(([a], [b]) => compareNames(a!, b!)).map((row) => row.map(oneLine)),
          ]).trimEnd(),
        ];
  return [
    ...Problems.map((one) =>
      describeProblem({
        ...one,
        Message: `${one.Message} (first failure: ${ago(one.Facts.since, now_ms).toLowerCase()})`,
      }),
    ),
    ...table(
      ['TASK ON THIS NODE', 'STATE', 'DETAILS'],
      Tasks.map(({ Name, State, Details }) => [Name, State, Details]),
    ),
    ...table(
      ['OTHER NODE', 'TRAFFIC FROM THIS NODE'],
      Peers.map(({ Addr, State }) => [Addr, peerStates[State] ?? State]),
    ),
  ].join('\n\n');
}
