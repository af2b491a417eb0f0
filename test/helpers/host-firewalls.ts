import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from './eventually.js';

/** What firewalld and ufw write to. Each host gets copies in its own /run, so that the machine's own settings stay as they are. */
const privateFolders = ['/etc/ufw', '/etc/default', '/etc/firewalld', '/var/log'];

/** Runs a shell command on the host. Throws its error output when it fails. */
export async function onHost(host: Host, command: string): Promise<string> {
  const { code, stdout, stderr } = await host.exec(['sh', '-c', command]);
  if (code !== 0) throw new Error(`${host.name}: ${command}: ${stderr || stdout}`);
  return stdout.trim();
}

/** Makes firewalld and ufw usable on a host of a lab. Its network and mount namespaces keep them from the machine's own firewall. */
export async function prepareFirewalls(host: Host): Promise<void> {
  const copies = privateFolders.map(
    (folder) =>
      `mkdir -p "$(dirname /run/private${folder})" && cp -a ${folder} /run/private${folder} && mount --bind /run/private${folder} ${folder}`,
  );
  await onHost(host, ['set -e', ...copies, 'mkdir -p /run/dbus', 'dbus-daemon --system --fork'].join('\n'));
}

/** Starts firewalld, or starts it again, as its service would. */
export async function restartFirewalld(host: Host): Promise<void> {
  await onHost(host, 'test ! -e /run/firewalld.test || { kill "$(cat /run/firewalld.test)"; rm /run/firewalld.test; }');
  await eventually(async () =>
    (await host.exec(['firewall-cmd', '--state'])).code === 0 ? 'the former firewalld runs' : undefined,
  );
  await onHost(host, 'setsid firewalld --nofork --nopid </dev/null >/dev/null 2>&1 & echo $! >/run/firewalld.test');
  await eventually(async () => {
    const { code, stderr } = await host.exec(['firewall-cmd', '--state']);
    return code === 0 ? undefined : stderr;
  });
}

export async function stopFirewalld(host: Host): Promise<void> {
  await onHost(host, 'kill "$(cat /run/firewalld.test)"; rm /run/firewalld.test');
  await eventually(async () =>
    (await host.exec(['firewall-cmd', '--state'])).code === 0 ? 'firewalld still runs' : undefined,
  );
}
