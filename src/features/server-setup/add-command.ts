import { isIP } from 'node:net';
import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { choiceFlag } from '../../cli/base/command-line/flag.js';
import { CliError } from '../../cli/base/errors.js';
import { advertiseFlag, availabilityFlag, dataPathFlag, listenFlag, readNodeFlags } from '../../cli/swarm/flags.js';
import { isUnspecified, splitHostPort } from '../../daemon/addresses/node-addresses.js';
import { defaultClusterPort } from '../../model/node/cluster-port.js';
import { NodeAddition } from './node-addition.js';
import { allowExistingFlag, checkServerURL, SetupSession, typedCommand } from './setup-session.js';
import { TargetCluster } from './target-cluster.js';

const roleFlag = choiceFlag('role', 'Role of the new nodes ("worker", "manager")', ['worker', 'manager'], 'worker');
const addressFlags = [advertiseFlag, dataPathFlag, { ...listenFlag, defaultText: "0.0.0.0 and the manager's port" }];

export const nodeAdd: CommandSpec = {
  usage: '[OPTIONS] ssh://SERVER [ssh://SERVER...]',
  flags: [roleFlag, availabilityFlag, allowExistingFlag, ...addressFlags],
  async run(context, values, urls) {
    for (const url of urls) checkServerURL(url);
    for (const flag of addressFlags.filter((one) => values.get(one))) {
      const { host } = splitHostPort(values.get(flag)!, 0, `--${flag.name} must be an IP address or an interface`);
      if (urls.length === 1 || !isIP(host) || isUnspecified(host)) continue;
      const message = `several servers cannot share --${flag.name} ${host}: name an interface, or add them one at a time`;
      throw new CliError(message, { exitCode: 125 });
    }
    const session = new SetupSession(context);
    await session.run(async () => {
      const cluster = await TargetCluster.read(session);
      const port = cluster.managerAddresses[0]?.split(':').at(-1) ?? defaultClusterPort;
      const goal = {
        version: cluster.build.Version,
        isManager: values.get(roleFlag) === 'manager',
        allowsExisting: values.get(allowExistingFlag) ?? false,
        command: typedCommand(),
        swarmPortFlags: '--listen-addr 0.0.0.0:2378',
      };
      session.print(`Adding to the cluster at ${context.client.host}`);
      await new NodeAddition(session, cluster, goal, readNodeFlags(values, `0.0.0.0:${port}`)).add(urls);
    });
  },
};
