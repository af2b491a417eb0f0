// The user-space plane as a process of its own, measured by run.ts and loopback.ts: `ADDRESS PORT:HOST:PORT…`, where it listens, and each port with its target.
import { createLogger, transports } from 'winston';
import { systemClock } from '../../src/model/async/clock.js';
import { UserSpaceDataPlane } from '../../src/network/user-space/user-space-data-plane.js';

const log = createLogger({ level: 'warn', transports: [new transports.Console()] });
const [address = '127.0.0.1', ...ways] = process.argv.slice(2);
const plane = new UserSpaceDataPlane({ log, clock: systemClock, addresses: [address] });
const { failed } = await plane.apply(
  ways.map((way) => {
    const [published, host = '', target] = way.split(':');
    return {
      ID: `tcp/${published}`,
      ServiceID: 'bench',
      ServiceName: 'bench',
      Protocol: 'tcp',
      PublishedPort: Number(published),
      TargetPort: Number(target),
      Endpoints: [
        { TaskID: 'bench', NodeID: 'bench', Host: host, Port: Number(target), ContainerAddress: '', LocalOnly: false },
      ],
      UsesSourceNat: false,
      HostIPs: [],
      TakesBusyPort: false,
      Sticky: false,
      KeepsHttpUntouched: false,
    };
  }),
);
if (failed.length > 0) throw new Error(JSON.stringify(failed));
process.on('disconnect', () => process.exit(0));
process.send?.('ready');
