import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';

// Node's DNS and TLS are loaded on first use: most commands need neither.

/** RFC 8305, section 5. */
const attemptDelay_ms = 250;

/**
 * Connects to the first address of `host` that accepts (Happy Eyeballs, RFC 8305). Node's own version cancels each attempt when it starts the
 * next, so it never reaches a distant server whose last address is unreachable. `signal` applies until the connection is established.
 */
export async function dialTCP(host: string, port: number, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  const attempts: Socket[] = [];
  let timer: NodeJS.Timeout | undefined;
  let winner: Socket | undefined;
  let onAbort = () => {};
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort);
  });
  try {
    const addresses = await Promise.race([resolveInterleaved(host), aborted]);
    const connected = new Promise<Socket>((resolve, reject) => {
      const errors: NodeJS.ErrnoException[] = [];
      const tryNext = () => {
        clearTimeout(timer);
        if (attempts.length === addresses.length) return;
        const socket = connect({ host: addresses[attempts.length]!, port, noDelay: true });
        const fail = (error: Error) => {
          if (winner || signal.aborted) return;
          if (errors.push(error) < addresses.length) tryNext();
          else reject(errors.find((one) => !isMissingRoute(one)) ?? error);
        };
        attempts.push(socket.on('error', fail).once('connect', () => resolve(socket)));
        timer = setTimeout(tryNext, attemptDelay_ms);
      };
      tryNext();
    });
    winner = await Promise.race([connected, aborted]);
    return winner;
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
    for (const socket of attempts) if (socket !== winner) socket.destroy();
  }
}

/** Such an error is about this machine, which may have no IPv6, and says nothing about the server. */
export const isMissingRoute = (error: unknown): boolean =>
  ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'].includes((error as NodeJS.ErrnoException).code ?? '');

/** Alternates between IPv4 and IPv6, beginning with the address that the system prefers. */
async function resolveInterleaved(host: string): Promise<string[]> {
  if (isIP(host)) return [host];
  const dns = process.getBuiltinModule('node:dns');
  const all = await dns.promises.lookup(host, { all: true, hints: dns.ADDRCONFIG });
  const preferred = all.filter(({ family }) => family === all[0]!.family);
  const others = all.filter((one) => !preferred.includes(one));
  return all.flatMap((_, at) => [preferred[at], others[at]].flatMap((one) => one?.address ?? []));
}

/** Does the TLS handshake with `host` on a connected socket, which is closed if that fails. */
export async function startTLS(
  socket: Socket,
  host: string,
  options: ConnectionOptions,
  signal: AbortSignal,
): Promise<Socket> {
  try {
    const secure = process
      .getBuiltinModule('node:tls')
      .connect({ socket, host, ...(!isIP(host) && { servername: host }), ...options });
    await once(
      secure.on('error', () => socket.destroy()),
      'secureConnect',
      { signal },
    );
    return secure;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
