import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoal, useTestLab } from '../helpers/lab.js';
import { tokenListenerFlags, useRemoteClients } from '../helpers/real-programs/remote-clients.js';

describe('the events of a cluster with remote users', () => {
  const lab = useTestLab(2, { disks: true, daemonFlags: tokenListenerFlags });
  const clients = useRemoteClients(lab);

  it('name people over ssh, with a token and with Docker’s client, on all managers, also after a power cut', async function () {
    this.timeout(200_000);
    await formCluster(lab(), 2);
    const { hosts } = lab();
    const token = await clients.token('ci', '--role', 'operate');
    const config = `c=$(mktemp -d); trap 'rm -r $c' EXIT; echo '{"HttpHeaders": {"Shoal-User": "zoë"}}' > $c/config.json`;
    for (const [client, script] of [
      [clients.ssh(), 'SUDO_USER=ada shoal service create -q -m first --name web shoal/web:1'],
      [token, 'SHOAL_USER=bob shoal exec web true'],
      [clients.ssh(), 'shoal events --user ci | grep "command true"'],
      [token, 'shoal events --user ada | grep first'],
      [clients.socket(), `${config}; docker --config $c -H $SHOAL_HOST service rm web`],
    ] as const) {
      const { code, stderr } = await client.sh(script);
      assert.equal(code, 0, `${script}: ${stderr}`);
    }
    await Promise.all(hosts.map((host) => host.crash()));
    await Promise.all(hosts.map((host) => host.start()));
    const { name } = hosts[0]!;
    const expected = `ada@${name}:create:first\ntoken ci (bob):exec:\nzoë@${name}:remove:\n`;
    const flags = '--user ada --user ci --user zoë --format {{.By}}:{{.Action}}:{{.Message}}'.split(' ');
    for (const host of hosts)
      await eventually(async () => {
        const { stdout, stderr } = await shoal(host, 'events', ...flags);
        return stdout + stderr === expected ? undefined : stdout + stderr;
      }, 60_000);
  });
});
