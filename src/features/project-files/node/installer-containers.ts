import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { framed, StreamReader } from '../../../model/async/stream-reader.js';
import { ShoalError } from '../../../model/errors.js';
import { stacksDirectory } from '../../../model/volume/project-mounts.js';
import { blobDigest } from '../../../model/volume/upload-format.js';
import { callOnce } from '../../../security/grpc-calls.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import type { NodeHost } from '../../../worker/tasks/node-feature.js';
import type { InstallerMessage, InstallerOrders } from '../installer/orders.js';

/** A disk or a network file system may hang. What was fetched until then is kept. */
const order_ms_max = 600_000;
const read_ms_max = 60_000;
const requestedBlobs_max = 2_000;

/** Runs the helper program. The daemon's unit hides /home, and the daemon may itself run in a container. */
export class InstallerContainers {
  readonly #containers: ProgramContainers;
  #count = 0;

  constructor(
    private readonly nodeID: string,
    private readonly host: NodeHost,
  ) {
    this.#containers = new ProgramContainers(host.engineAccess!, `files-${nodeID}`, host.log, host.diskReserve);
  }

  /** With `stack`, the container has only that stack's directory. Otherwise it reads the host's files. */
  async run<Name extends keyof InstallerOrders>(
    name: Name,
    order: Parameters<InstallerOrders[Name]>[0],
    stack = '',
  ): Promise<Awaited<ReturnType<InstallerOrders[Name]>>> {
    const { channel, stop } = await this.#containers.start({
      name: `files-${this.nodeID}-${++this.#count}`,
      program: 'project-files',
      args: [name, '/host'],
      capabilities: ['DAC_OVERRIDE', ...(stack ? ['CHOWN', 'FOWNER'] : [])],
      mounts: stack ? [] : [{ Type: 'bind', Source: '/', Target: '/host', ReadOnly: true }],
      mountsHostPaths: true,
      actsAsHost: !stack,
      // By `Binds`, engines of all versions create the directory.
      overrides: { config: {}, hostConfig: stack ? { Binds: [`${stacksDirectory}/${stack}:/host`] } : {} },
    });
    const late = () => channel.destroy(new ShoalError('unavailable', `no result within ${order_ms_max / 1000} s`));
    const cancel = startDeadline(this.host.clock, order_ms_max, late);
    const send = (frames: Buffer[]) => new Promise((sent) => channel.write(Buffer.concat(frames.map(framed)), sent));
    try {
      const reader = new StreamReader(channel);
      await send([Buffer.from(JSON.stringify(order))]);
      for (;;) {
        const { needs, error, outcome }: InstallerMessage = JSON.parse((await reader.frame()).toString());
        if (error !== undefined) throw new ShoalError('unavailable', error);
        if (needs === undefined) return outcome as Awaited<ReturnType<InstallerOrders[Name]>>;
        for (const missing = new Set(needs); missing.size > 0 && !channel.destroyed;)
          await send((await this.#read(stack, [...missing])).filter((blob) => missing.delete(blobDigest(blob))));
      }
    } catch (error) {
      await stop(); // before the next one works in the same directory
      throw error;
    } finally {
      cancel();
      channel.destroy();
    }
  }

  async #read(Stack: string, digests: string[]): Promise<Buffer[]> {
    const { dialer, callManager } = this.host;
    const request = { Stack, Digests: digests.slice(0, requestedBlobs_max) };
    const options = () => ({ credentials: dialer.credentials({ role: 'manager' }), timeout_ms: read_ms_max });
    return (await callManager!((address) => callOnce('Uploads', 'Read', address, request, options()))).Blobs;
  }
}
