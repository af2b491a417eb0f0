import type { ClusterFlags } from '../../cli/base/command-line/cluster-flags.js';
import type { CommandContext } from '../../cli/base/context.js';
import { CliError } from '../../cli/base/errors.js';
import { dryRunFlag } from '../../cli/base/output/dry-run.js';
import { describeProblem } from '../../cli/base/output/problem.js';
import type { Swarm, SwarmSpec } from '../../model/api-types.js';
import { encryptionCommand, nodeEncryptionLabel } from '../../model/network/node-encryption.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import type { StatusReport } from '../../model/status/report.js';
import type {} from './problem-codes.js';

/** Enough for several handshakes, which WireGuard repeats every five seconds. */
const wait_ms_max = 45_000;
const poll_ms = 500;

/** Has `swarm update --node-encryption` report the outcome. */
export const nodeEncryptionFlags: ClusterFlags = {
  flags: [],
  requestFields: async () => ({}),
  async wrapUpdate(context, values, { Labels }: SwarmSpec, update) {
    await update();
    const value = Labels?.[nodeEncryptionLabel.name];
    const isSwitched = values.names().includes('node-encryption') && !values.has(dryRunFlag);
    if (isSwitched && (value === 'on' || value === 'off')) await awaitSwitch(context, value);
  },
};

async function awaitSwitch(context: CommandContext, value: 'on' | 'off'): Promise<void> {
  const { client, clock, out, err } = context;
  const isDone = async () => ((await client.get<Swarm>('/swarm')).NodeEncryption ?? 'off') === value;
  const problems = async () => (await client.get<StatusReport>('/shoal/status')).Problems;
  const end_ms = clock.monotonic() + wait_ms_max;
  if (value === 'on' && !(await isDone())) err.write('Checking every path between the nodes...\n');
  while (!(await isDone())) {
    if (clock.monotonic() >= end_ms) {
      for (const problem of await problems())
        if (problem.Code === 'node-encryption-blocked' || problem.Code === 'node-encryption-failed')
          err.write(`${describeProblem(problem)}\n`);
      const cancel = encryptionCommand(value === 'on' ? 'off' : 'on');
      throw new CliError(`node encryption is not ${value} yet. The cluster keeps trying; to cancel: ${cancel}`);
    }
    await context.sleep(poll_ms);
  }
  out.write(`Node encryption is ${value}.\n`);
  const down = (await problems()).flatMap(({ Code, Facts }) => (Code === 'node-down' ? (Facts.node ?? []) : []));
  if (down.length > 0) err.write(`Down, and switched only on their return: ${abbreviatedList(down)}\n`);
}
