import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { messageOf, ShoalError } from '../model/errors.js';
import type { HostLayout } from './layout.js';
import { run, tryRun } from './run.js';

// Many kernels lack netem. So a delayed host gets a bridge of its own, and a program carries frames between that and the common one:
//
//   host - portN - farN (bridge) - fromN (TAP) - relay - toN (TAP) - br0

export const delay_ms_max = 10_000;

/**
 * `perl -e relay SECONDS FROM TO` makes two TAP devices, and goes into the background until one is deleted. In Perl, because Node.js has no ioctl.
 * The numbers are TUNSETIFF, and IFF_TAP | IFF_NO_PI.
 */
const relay = `
use strict;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
my ($delay, @names) = @ARGV;
my ($from, $to) = map {
  open(my $tap, '+<:raw', '/dev/net/tun') or die "/dev/net/tun: $!\\n";
  ioctl($tap, 0x400454ca, my $request = pack('Z16 s x22', $_, 0x1002)) or die "$_: $!\\n";
  $tap;
} @names;
exit if fork // die "fork: $!\\n";
require POSIX;
POSIX::setsid();
close $_ for *STDIN, *STDOUT, *STDERR;
my ($both, @waiting) = ('');
vec($both, fileno $_, 1) = 1 for $from, $to;
for (;;) {
  my $now = clock_gettime(CLOCK_MONOTONIC);
  syswrite($to, shift(@waiting)->[1]) while @waiting && $waiting[0][0] <= $now;
  select(my $ready = $both, undef, undef, @waiting ? $waiting[0][0] - $now : undef) > 0 or next;
  for my $tap (grep { vec($ready, fileno $_, 1) } $from, $to) {
    sysread($tap, my $frame, 65600) or exit;
    if ($tap == $to) { syswrite($from, $frame) }
    else { push @waiting, [clock_gettime(CLOCK_MONOTONIC) + $delay, "$frame"] }
  }
}`;

const devicesOf = ({ index }: HostLayout) => ({ bridge: `far${index}`, from: `from${index}`, to: `to${index}` });

/** How much later everything arrives that the host sends. */
export function hostDelay_ms({ delayFile }: HostLayout): number {
  return existsSync(delayFile) ? Number(readFileSync(delayFile, 'utf8')) : 0;
}

/** The bridge that the host's port belongs to. */
export function bridgeOfHost(host: HostLayout): string {
  return hostDelay_ms(host) > 0 ? devicesOf(host).bridge : 'br0';
}

/** Delays what the host sends over its first device, also after a crash; 0 ends that. Frames on their way are lost. */
export async function setHostDelay(host: HostLayout, delay_ms: number): Promise<void> {
  if (!(delay_ms >= 0 && delay_ms <= delay_ms_max)) {
    throw new ShoalError('invalid-argument', `a delay is from 0 to ${delay_ms_max} ms, not ${delay_ms} ms`);
  }
  if (delay_ms === 0 && hostDelay_ms(host) === 0) return;
  await removeRelay(host);
  try {
    if (delay_ms > 0) await createRelay(host, delay_ms);
  } catch (error) {
    await removeRelay(host);
    const reason = messageOf(error).replace(relay, '…');
    throw new ShoalError('failed-precondition', `a delay requires /dev/net/tun and Perl (package perl): ${reason}`);
  } finally {
    const move = ['link', 'set', host.bridgePort, 'master', bridgeOfHost(host)];
    if (existsSync(host.namespaceFile)) await run('ip', ['-n', host.lab.bridgeNamespace, ...move]);
  }
}

async function createRelay(host: HostLayout, delay_ms: number): Promise<void> {
  const { bridge, from, to } = devicesOf(host);
  const { bridgeNamespace } = host.lab;
  const link = (...args: string[]) => run('ip', ['-n', bridgeNamespace, 'link', ...args]);
  await run('ip', ['netns', 'exec', bridgeNamespace, 'perl', '-e', relay, String(delay_ms / 1000), from, to]);
  await link('add', bridge, 'up', 'type', 'bridge');
  const anyFrame = ['mtu', '65521'];
  await link('set', from, ...anyFrame, 'master', bridge, 'up');
  await link('set', to, ...anyFrame, 'master', 'br0', 'up');
  writeFileSync(host.delayFile, String(delay_ms));
}

async function removeRelay(host: HostLayout): Promise<void> {
  rmSync(host.delayFile, { force: true });
  for (const device of Object.values(devicesOf(host))) {
    await tryRun('ip', ['-n', host.lab.bridgeNamespace, 'link', 'del', device]);
  }
}
