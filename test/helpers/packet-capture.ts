import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { type Packet, parsePackets } from './pcap.js';

/** What goes over a device of a network namespace, by tcpdump. */
export class PacketCapture {
  private constructor(
    private readonly child: ChildProcess,
    private readonly file: string,
  ) {}

  /** Resolves once it misses nothing. Throws what was complained of if it ends before, as where there is no tcpdump. */
  static async start(namespace: string, device: string): Promise<PacketCapture> {
    const file = `/run/${namespace}.pcap`;
    const options = ['-i', device, '-U', '-Z', 'root', '-s', '0', '-w', file];
    const child = spawn('ip', ['netns', 'exec', namespace, 'tcpdump', ...options], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const complaints: string[] = [];
    for await (const line of createInterface({ input: child.stderr })) {
      if (line.includes('listening on')) return new PacketCapture(child, file);
      complaints.push(line);
    }
    throw new Error(`no capture of ${device} in ${namespace}: ${complaints.join('; ')}`);
  }

  /** tcpdump gets packets up to a second late, and loses those when it ends. */
  hasRecorded(text: string): boolean {
    return readFileSync(this.file).includes(text);
  }

  /** Ends it. */
  async packets(): Promise<Packet[]> {
    const ended = once(this.child, 'exit');
    this.child.kill('SIGINT');
    await ended;
    const recorded = readFileSync(this.file);
    rmSync(this.file);
    return parsePackets(recorded);
  }
}
