import type { CommandSpec } from '../base/command-line/command.js';
import { textFlag } from '../base/command-line/flag.js';
import type { Info } from '../system/info.js';
import { advertiseFlag, availabilityFlag, dataPathFlag, listenFlag, readNodeFlags } from './flags.js';

const tokenFlag = textFlag('token', 'Token for entry into the swarm');

export const swarmJoin: CommandSpec = {
  usage: '[OPTIONS] HOST:PORT',
  flags: [listenFlag, advertiseFlag, dataPathFlag, tokenFlag, availabilityFlag],
  async run(context, values, [remote]) {
    await context.client.post('/swarm/join', {
      body: { ...readNodeFlags(values), RemoteAddrs: [remote], JoinToken: values.get(tokenFlag) ?? '' },
    });
    const info = await context.client.get<Info>('/info');
    const role = info.Swarm?.ControlAvailable ? 'manager' : 'worker';
    context.out.write(`This node joined a swarm as a ${role}.\n`);
  },
};
