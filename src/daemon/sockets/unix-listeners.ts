import { readFileSync, readlinkSync } from 'node:fs';
import { ShoalError } from '../../model/errors.js';

const isListening = 0x10000; // __SO_ACCEPTCON of linux/net.h
const firstPassedDescriptor = 3; // SD_LISTEN_FDS_START

/** The paths at which unix sockets of this network namespace were bound and listen, by the name that /proc/PID/fd has for each. */
export function unixListeners(): Map<string, string> {
  const listeners = new Map<string, string>();
  for (const line of readFileSync('/proc/net/unix', 'utf8').split('\n').slice(1)) {
    const [, , , flags = '', , , inode = '', ...path] = line.trim().split(/\s+/);
    const isServer = (Number.parseInt(flags, 16) & isListening) !== 0;
    if (isServer && path[0]?.startsWith('/')) listeners.set(`socket:[${inode}]`, path.join(' '));
  }
  return listeners;
}

/** The sockets that systemd has passed to this process (sd_listen_fds(3)): descriptors by path. Throws `invalid-argument` for another kind. */
export function passedSockets(env: NodeJS.ProcessEnv = process.env): Map<string, number> {
  const passed = new Map<string, number>();
  if (env.LISTEN_PID !== String(process.pid)) return passed;
  const listeners = unixListeners();
  for (let fd = firstPassedDescriptor; fd < firstPassedDescriptor + Number(env.LISTEN_FDS); fd++) {
    const path = listeners.get(readlinkSync(`/proc/self/fd/${fd}`));
    if (path === undefined) {
      throw new ShoalError(
        'invalid-argument',
        'the socket unit may only have unix sockets with a path (ListenStream=/PATH); for TCP use --host tcp://HOST:PORT',
      );
    }
    passed.set(path, fd);
  }
  return passed;
}
