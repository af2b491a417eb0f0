import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';

const script = `mkdir -p /var/lib/ledger; echo x >>/var/lib/ledger/starts; echo start $$(wc -l </var/lib/ledger/starts)
httpd -p 80 -h /run/secrets; until rm /dev/shm/crash 2>/dev/null; do sleep 0.2; done; exit 1`;
const base = { image: 'shoal/web:1', init: true, stop_grace_period: '1s' };
const project = {
  services: {
    db: {
      ...base,
      command: ['sh', '-c', script],
      volumes: ['data:/var/lib/legder'],
      secrets: ['word'],
      healthcheck: { test: 'cat /run/secrets/word', interval: '1s', timeout: '20s', retries: 20 },
      deploy: { restart_policy: { delay: '1s' }, labels: { 'shoal.at-most-one': 'true' } },
    },
    sidecar: { ...base, network_mode: 'service:db', command: ['sleep', '9999'] },
    web: base,
  },
  volumes: { data: {} },
  secrets: { word: { file: './word' } },
};

describe('the container of a project’s replica, on a real engine', function () {
  this.timeout(300_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const directory = mkdtempSync(join(tmpdir(), 'shoal-reuse-'));
  const must = (line: string, ...more: string[]) => shoalOutput(host(), ...line.split(' '), ...more);
  const prints = (service: string, command: string, text: string) =>
    eventually(
      async () => {
        const { stdout, stderr } = await shoal(host(), 'exec', service, 'sh', '-c', command);
        return stdout.trim() === text ? undefined : `${service}: ${command}: ${stdout}${stderr}`;
      },
      90_000,
      1_000,
    );
  async function deploy(...flags: string[]) {
    writeFileSync(join(directory, 'compose.yml'), JSON.stringify(project));
    await must(`stack deploy --resolve-image never -c ${directory}/compose.yml`, ...flags, 'shop');
  }
  async function servesAfterStarts(starts: number) {
    await prints('shop_db', 'wc -l </var/lib/ledger/starts', String(starts));
    await prints('shop_web', 'timeout 5 wget -qO- http://db/word', 'sesame');
    await prints('shop_sidecar', 'timeout 5 wget -qO- http://127.0.0.1/word; cat /mark', 'sesame!');
  }

  before(async () => {
    await formCluster(lab(), 1);
    writeFileSync(join(directory, 'word'), 'sesame');
    await deploy();
    await must('exec shop_sidecar sh -c', 'echo ! >/mark');
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it('starts again after a crash, as a new task with its own part of the log', async () => {
    await must('exec shop_db touch /dev/shm/crash');
    await servesAfterStarts(2);
    const listed = await dockerOutput(host(), 'service', 'ps', '--no-trunc', '--format={{.ID}} {{.Error}}', 'shop_db');
    const [now, failed] = listed.split('\n').map((line) => line.split(' ')[0]!);
    assert.match(listed, /non-zero exit \(1\)/);
    assert.equal((await dockerOutput(host(), 'service', 'logs', '--raw', failed!)).trim(), 'start 1');
    assert.equal((await dockerOutput(host(), 'service', 'logs', '--raw', '--tail=5', now!)).trim(), 'start 2');
    assert.equal((await dockerOutput(host(), 'exec', `shop_db.1.${now}`, 'cat', '/run/secrets/word')).trim(), 'sesame');
  });

  it('starts again after a power cut, without any task history', async () => {
    await must('swarm update --task-history-limit 0');
    await host().crash();
    await host().start();
    await servesAfterStarts(3);
  });

  it('starts again with its stack, also if its network was pruned meanwhile, and has logged each line once', async () => {
    await must('stack stop shop');
    await docker(host(), 'engine', 'network', 'prune', '-f');
    await must('stack start shop');
    await servesAfterStarts(4);
    assert.equal(await must('service logs --raw shop_db'), 'start 1\nstart 2\nstart 3\nstart 4\n');
  });
});
