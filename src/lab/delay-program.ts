// lab-delay MILLISECONDS FROM TO: creates two TAP interfaces and relays frames between them, those of FROM with the delay. It prints a line
// once both exist, and exits when one is deleted.
import { openSync, writeSync } from 'node:fs';
import { messageOf } from '../model/errors.js';
import { checkedCall, libc } from '../model/libc.js';

const ioctl = libc.func('int ioctl(int, unsigned long, void *)');
const ppoll = libc.func('int ppoll(void *, unsigned long, void *, void *)');
const read = libc.func('long read(int, void *, size_t)');
/** Its result is ignored: an interface that is down drops the frame. */
const write = libc.func('long write(int, void *, size_t)');
const [TUNSETIFF, IFF_TAP, IFF_NO_PI, POLLIN] = [0x400454ca, 2, 0x1000, 1];

function createTap(name: string): number {
  const tap = openSync('/dev/net/tun', 'r+');
  const ifreq = Buffer.alloc(40);
  ifreq.write(name, 0, 15);
  ifreq.writeUInt16LE(IFF_TAP | IFF_NO_PI, 16);
  checkedCall(`create ${name}`, ioctl(tap, TUNSETIFF, ifreq));
  return tap;
}

/** Blocks until some of the interfaces are readable, and returns those. */
function waitForFrames(taps: number[], timeout_ns: bigint | undefined): number[] {
  const pollfds = Int32Array.from(taps.flatMap((tap) => [tap, POLLIN]));
  const timespec = timeout_ns ? BigInt64Array.of(timeout_ns / 10n ** 9n, timeout_ns % 10n ** 9n) : null;
  ppoll(pollfds, taps.length, timespec, null);
  return taps.filter((_, at) => pollfds[2 * at + 1] !== POLLIN); // revents is the upper half
}

function relay(from: number, to: number, delay_ns: bigint): void {
  const buffer = Buffer.alloc(65_600);
  const queue: { due_ns: bigint; frame: Buffer }[] = [];
  for (;;) {
    const now_ns = process.hrtime.bigint();
    while (queue[0] && queue[0].due_ns <= now_ns) {
      const { frame } = queue.shift()!;
      write(to, frame, frame.length);
    }
    for (const tap of waitForFrames([from, to], queue[0] && queue[0].due_ns - now_ns)) {
      const length = read(tap, buffer, buffer.length);
      if (length <= 0) return; // the interface was deleted
      const frame = buffer.subarray(0, length);
      if (tap === to) write(from, frame, frame.length);
      else queue.push({ due_ns: process.hrtime.bigint() + delay_ns, frame: Buffer.from(frame) });
    }
  }
}

const [delay_ms, fromName = '', toName = ''] = process.argv.slice(2);
try {
  const [from, to] = [createTap(fromName), createTap(toName)];
  writeSync(1, 'ready\n');
  relay(from, to, BigInt(Math.round(Number(delay_ms) * 1e6)));
} catch (error) {
  writeSync(2, messageOf(error));
  process.exitCode = 1;
}
