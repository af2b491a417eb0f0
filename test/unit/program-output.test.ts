import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { maskOutput, OutputTail } from '../../src/model/access/mask-output.js';
import { packageRoot } from '../../src/model/package-root.js';

const readsOutput = /child_process'|new (?:OutputPieces|OutputTail|LogFrameDecoder)\(|engine\.(?:run|evidenceOf)\(/;

/** By why they need no `maskOutput`. */
const exempt = {
  'its caller masks': [
    'worker/engine/run-command',
    'worker/engine/container-evidence',
    'features/https/acme/lego/lego-program',
    'features/git-deploy/program/git-command',
  ],
  'a stream that a user has asked for': [
    'model/encoding/log-parser',
    'features/task-access/process/protocol',
    'features/task-access/port-forward/routes',
  ],
  'only the command runs it, and prints it for its own user': ['features/server-setup/ssh/run-ssh'],
  'nothing is quoted': ['worker/readiness/early-health-check', 'features/volume-data/restic/program/restic-program'],
  'a process of Shoal itself': [
    'network/dns/interim-server',
    'features/volume-data/machine/freeze/container-pause',
    'features/stacks/pasted/reader',
    'features/https/entrance/controlled-process',
    'features/leases/watchdog/process-watchdog',
  ],
  'a tool of the host that gets no secrets of users': [
    'daemon/process/machine-state',
    'daemon/process/service-manager',
    'daemon/sockets/stale-mounts',
    'worker/engine/flush-disk',
    'worker/helper-containers/program-image',
    'network/tools/background-command',
    'network/tools/persistent-shell',
    'features/cluster-upgrade/receiver/install-unit',
    'features/migration/import/helper-image',
    'features/git-deploy/container/git-image',
  ],
};

describe("a program's output", () => {
  const cover = '********';

  it('is masked by every file of the daemon that reads any', () => {
    const src = join(packageRoot(), 'src');
    const unmasked = readdirSync(src, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts') && !/(?:^|\/)(?:cli|lab|dashboard)\//.test(name))
      .filter((name) => {
        const source = readFileSync(join(src, name), 'utf8');
        return readsOutput.test(source) && !source.includes('maskOutput(');
      });
    assert.deepEqual(unmasked.map((name) => name.slice(0, -3)).sort(), Object.values(exempt).flat().sort());
  });

  it('loses a secret that is encoded or partly highlighted', () => {
    const secret = 'a"b/c d+e';
    for (const form of [
      secret,
      encodeURIComponent(secret),
      'a\\"b/c d+e',
      btoa(secret),
      btoa(`${secret}\n`),
      'a"b\x1b[1m/c d+e',
    ])
      assert.equal(maskOutput(`got ${form}!`, [`${secret}\n`]), `got ${cover}!`);
  });

  it('loses the password within a secret, but not its other words', () => {
    for (const secret of [
      'postgres://app:hunter22@db',
      'USER=postgres\nPASSWORD="hunter22"',
      '{"user":"postgres","password":"hunter22"}',
    ])
      assert.equal(maskOutput('postgres refuses hunter22', [secret]), `postgres refuses ${cover}`);
  });

  it('loses all lines of a private key that Shoal does not know', () => {
    assert.equal(
      maskOutput('a\n-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----\nb', []),
      `a\n${cover}\nb`,
    );
  });

  it('keeps the error at the end of a long line', () => {
    const tail = new OutputTail();
    tail.add(Buffer.from(`${'. '.repeat(20_000)}disk full`));
    assert.match(maskOutput(tail.unmasked, []), /disk full$/);
  });

  it('shows no part of a secret where it is cut', () => {
    const tail = new OutputTail();
    tail.add(Buffer.from(`${'ZZZZZZZZZZ\n'.repeat(5000)}end`));
    assert.match(maskOutput(tail.unmasked, ['ZZZZZZZZZZ']), /^[^Z]*end$/);
    assert.doesNotMatch(maskOutput(`${'. '.repeat(2042)}db://a:ZZZZZZZZZZ@db`, []), /Z/);
  });
});
