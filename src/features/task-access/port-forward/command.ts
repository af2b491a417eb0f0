import { isIP } from 'node:net';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { listFlag } from '../../../cli/base/command-line/flag.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { expandShortName } from '../../../cli/project/short-names.js';
import { isLoopback } from '../../../model/network/ip.js';
import { parsePortMapping } from './local-ports.js';
import { PortForward } from './port-forward.js';

function checkAddress(text: string): string {
  if (text !== 'localhost' && !isIP(text)) throw new Error('must be an IP address or localhost');
  return text;
}

const addressFlag = listFlag('address', 'Local IP address to listen on; 0.0.0.0 for all', checkAddress, {
  defaultText: 'localhost',
});

export const portForwardCommand: CommandSpec = {
  usage: '[OPTIONS] SERVICE[.SLOT] [LOCAL:]PORT...',
  flags: [addressFlag],
  async run(context, values, [reference = '', ...ports]) {
    const addresses = values.get(addressFlag) ?? ['localhost'];
    const mappings = ports.map(parsePortMapping);
    const forward = new PortForward(context, await expandShortName(context, reference), mappings);
    for (const address of addresses.filter((one) => one !== 'localhost' && !isLoopback(one)))
      context.err.write(`Warning: anyone who reaches this machine at ${address} can connect to ${reference}\n`);
    await interruptible(context, (signal) => forward.run(addresses, signal));
  },
};
