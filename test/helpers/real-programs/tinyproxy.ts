import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const proxyPassword = 'Pw7.q2Zx9';
export const tinyproxyReady = 'Accepting connections';

/** Tinyproxy with basic authentication. For it alone, `outside.test` is its loopback address. It logs requests on its standard output. */
export function tinyproxy(directory: string, address: string, port: number): { command: string[]; url: string } {
  const [settings, hosts] = [join(directory, 'tinyproxy.conf'), join(directory, 'hosts')];
  writeFileSync(settings, `Listen ${address}\nPort ${port}\nBasicAuth ann ${proxyPassword}\nLogLevel Info\n`);
  writeFileSync(hosts, '127.0.0.1 outside.test\n');
  const script = 'mount --bind "$0" /etc/hosts && exec tinyproxy -d -c "$1"';
  const url = `http://ann:${proxyPassword.replace('.', '%2E')}@${address}:${port}`;
  return { command: ['unshare', '--mount', 'sh', '-c', script, hosts, settings], url };
}
