import assert from 'node:assert/strict';
import { parseSSHAddress } from '../../../src/cli/base/client/ssh/ssh-address.js';
import {
  checkHostnameUnique,
  chooseFirstAddress,
  refuseMember,
} from '../../../src/features/server-setup/plan/membership.js';
import { planServer } from '../../../src/features/server-setup/plan/plan-server.js';
import { parseServerFacts, type ServerFacts } from '../../../src/features/server-setup/plan/server-facts.js';
import { rootCommand } from '../../../src/features/server-setup/setup-error.js';
import type { Node } from '../../../src/model/api-types.js';
import { splitWords } from '../../../src/model/shell-words.js';

const emptyServer = `hostname web.example.com
system Ubuntu 24.04 LTS
apt /usr/bin/apt-get
architecture arm64
libc glibc 2.39
systemd /run/systemd/system
disk Filesystem 1024-blocks Used Available Capacity Mounted on
disk /dev/sda1 40000000 2000000 38000000 5% /
address 2: eth0    inet 192.0.2.5/24 scope global eth0
address 3: docker0    inet 172.17.0.1/16 scope global docker0
route 203.0.113.1 via 192.0.2.1 dev eth0 src 192.0.2.5 uid 0
`;
const running =
  'engine /usr/bin/dockerd\nprogram /usr/bin/shoal\ndaemon {"ShoalVersion":"1.0.0","Swarm":{"LocalNodeState":"inactive"}}\n';
const factsWith = (lines = '', changes: Partial<ServerFacts> = {}) => ({
  ...parseServerFacts(emptyServer + lines),
  ...changes,
});
const serverOf = (user: string) => ({ url: '', name: 'web', user, address: parseSSHAddress(`ssh://${user}@web:2222`) });
const root = serverOf('root');
const goal = { version: '1.0.0', isManager: true, allowsExisting: false, command: 'shoal', swarmPortFlags: '' };

describe('the plan for a server', () => {
  const plans: Record<string, [ServerFacts, shoal: boolean, engine: boolean]> = {
    'installs both programs on an empty server': [factsWith(), true, true],
    'keeps an engine from any source': [factsWith('engine /usr/local/bin/dockerd'), true, false],
    'installs nothing twice': [factsWith(`${running}package installed`), false, false],
    'replaces the package of another version': [
      factsWith(`${running}package installed`, { version: '2.0.0' }),
      true,
      false,
    ],
    'finishes a half-configured package': [factsWith(`${running}package half-configured`), true, false],
    'finishes an engine that is only unpacked': [
      factsWith(`${running}package installed\nengine-package unpacked`),
      true,
      true,
    ],
    'uses the tarball on a system without apt': [factsWith(running, { hasApt: false }), false, false],
  };
  for (const [name, [facts, installsShoal, installsEngine]] of Object.entries(plans))
    it(name, () =>
      assert.deepEqual(planServer(root, facts, goal), { installsShoal, installsEngine, grantsAccess: false }),
    );

  const refusals: Record<string, [ServerFacts, RegExp]> = {
    'a 32-bit system': [factsWith('', { architecture: 'armhf' }), /its architecture is armhf/],
    'an old glibc': [factsWith('', { glibcMinor: 27 }), /older than 2\.28/],
    'a system without systemd': [factsWith('', { hasSystemd: false }), /systemd is not running/],
    'an engine from a snap': [factsWith('snap /snap/docker/current'), /snap remove docker/],
    'a stopped daemon': [
      factsWith('program /usr/bin/shoal\npackage installed'),
      /Cannot tell whether web is in a cluster/,
    ],
    'a node whose upgrade has failed': [
      factsWith('program /usr/bin/shoal\npackage half-configured\nstate node.json'),
      /systemctl restart shoal/,
    ],
    'a daemon in a container, whose state is in use': [
      factsWith('running 812\nstate node.json'),
      /already runs a Shoal daemon[^$]*$/,
    ],
    'a tarball of another version': [factsWith(running, { version: '0.4.0' }), /apt cannot replace it/],
  };
  for (const [name, [facts, expected]] of Object.entries(refusals))
    it(`refuses ${name}, even with --allow-existing`, () =>
      assert.throws(() => planServer(root, facts, { ...goal, allowsExisting: true }), expected));

  it('never advises a locked manager to leave', () => {
    const { message } = refuseMember(root, factsWith('daemon {"Swarm":{"LocalNodeState":"locked"}}'));
    assert.match(message, /"shoal --context default swarm unlock"$/);
  });

  it("chooses the first node's address only if there are several, and prefers that of the login", () => {
    const second = 'address 4: eth1 inet 10.0.0.5/32 scope global eth1\n';
    assert.equal(chooseFirstAddress(factsWith(), '192.0.2.5'), '');
    assert.equal(chooseFirstAddress(factsWith(second), '10.0.0.5'), '10.0.0.5');
    assert.equal(chooseFirstAddress(factsWith(second), '2001:db8::5'), '192.0.2.5');
    assert.equal(chooseFirstAddress(factsWith(`${second}configured-address --advertise-addr`), '10.0.0.5'), '');
  });

  it('suggests a different hostname to each clone, and lets a reinstalled server keep its own', () => {
    const former: Node = { Description: { Hostname: 'web.example.com' }, Status: { State: 'down', Addr: '192.0.2.5' } };
    const joining = new Set<string>();
    const check = () => checkHostnameUnique(root, factsWith(), [former], joining);
    check();
    assert.throws(check, /set-hostname web-2\.example\.com/);
    assert.throws(check, /set-hostname web-3\.example\.com/);
  });

  it('runs all parts of a suggested command with sudo', () => {
    const command = "ufw allow 2377/tcp && echo '$HOME'";
    const words = splitWords(rootCommand(serverOf('admin'), command));
    assert.deepEqual(splitWords(words.pop()!), ['sudo', 'sh', '-c', command]);
    assert.deepEqual(words, ['ssh', '-t', '-p', '2222', 'admin@web']);
  });
});
