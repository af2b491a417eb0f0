import { readFile } from 'node:fs/promises';

/** The state in /proc/net of sockets that wait for clients: TCP_LISTEN, and for UDP one that is not connected. */
const waiting = { tcp: '0A', udp: '07' };

/** The ports at which programs of this machine wait for clients, as `<protocol>/<port>`. Never rejects: a kernel without IPv6 lacks two of the files. */
export async function listeningPorts(): Promise<string[]> {
  const lists = Object.entries(waiting).flatMap(([protocol, state]) =>
    [protocol, `${protocol}6`].map(async (file) => {
      const text = await readFile(`/proc/net/${file}`, 'utf8').catch(() => '');
      const sockets = text.matchAll(new RegExp(`^ *\\d+: \\w+:(\\w{4}) \\w+:\\w{4} ${state} `, 'gm'));
      return [...sockets].map(([, port]) => `${protocol}/${Number.parseInt(port!, 16)}`);
    }),
  );
  return (await Promise.all(lists)).flat();
}
