import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import { run } from '../../src/lab/run.js';
import { splitWords } from '../../src/model/shell-words.js';
import type { Problem, StatusReport } from '../../src/model/status/report.js';
import { commonMistakes, healthyServices, type Mistake } from '../helpers/common-mistakes.js';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster, shoal, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';

const receiverProgram = `require('http').createServer(async (request, response) => {
  require('fs').appendFileSync(process.argv[1] + request.url, await require('stream/consumers').text(request) + '\\n');
  response.end();
}).listen(8099, '10.99.0.100')`;

describe('common mistakes, all in one cluster', function () {
  this.timeout(400_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const must = (line: string) => shoalOutput(host(), ...splitWords(line));
  const report = async () => (await api<StatusReport>(host(), 'GET', '/shoal/status')).body;
  const isAbout =
    (name: string) =>
    ({ Facts }: Problem) =>
      (Facts.service ?? Facts.services) === name;
  const notified = (receiver: string): Problem[] =>
    readFileSync(join(folder, receiver), 'utf8')
      .split('\n')
      .slice(0, -1)
      .flatMap((line) => JSON.parse(line).data.Begun);
  const naming = (name: string, texts: readonly string[]) =>
    texts.filter((text) => new RegExp(` ${name}[. ]`).test(` ${text}`)).join('\n');
  const statusTexts = async () => (await shoal(host(), 'status')).stdout.split('\n\n').slice(1);
  const commandsIn = (text: string) => Array.from(text.matchAll(/^ {2}\$ shoal (.*)/gm), ([, line]) => line!);
  const waitingOutput = new Map<string, string>();
  const cleanups: (() => unknown)[] = [];
  let folder: string;
  let shown: { status: string[]; dashboard: string[]; problems: readonly Problem[] };

  function creation({ name, flags = '', image = 'shoal/web:1', script }: (typeof healthyServices)[number]): string[] {
    const words = splitWords(`service create --name ${name} --restart-delay 9m ${flags} ${image}`);
    return script ? [...words, 'sh', '-c', script] : words;
  }

  /** Most of these commands would wait for ever, as Docker's do. */
  async function createUntilExplained(mistake: Mistake): Promise<void> {
    const [program, ...args] = shoalCommand('-H', `unix://${host().apiSocket}`, ...creation(mistake));
    const child = spawn(program!, args, { stdio: ['ignore', 'ignore', 'pipe'], timeout: 90_000 });
    const ended = once(child, 'exit');
    let text = '';
    for await (const chunk of child.stderr) {
      text += chunk;
      if (mistake.says.test(text)) child.kill();
    }
    const [code, signal] = await ended;
    waitingOutput.set(mistake.name, `${text}ended with ${signal ?? code}`);
  }

  /** Older engines ignore the platform of an import. */
  async function packForeignImage(): Promise<void> {
    await run('tar', ['-C', folder, '-cf', `${folder}/layer.tar`, 'bare']);
    const digest = createHash('sha256')
      .update(readFileSync(`${folder}/layer.tar`))
      .digest('hex');
    const config = {
      os: 'linux',
      architecture: 's390x',
      config: {},
      rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
    };
    const manifest = [{ Config: 'config.json', RepoTags: ['foreign:1'], Layers: ['layer.tar'] }];
    writeFileSync(`${folder}/config.json`, JSON.stringify(config));
    writeFileSync(`${folder}/manifest.json`, JSON.stringify(manifest));
    await run('tar', ['-C', folder, '-cf', `${folder}/image.tar`, 'layer.tar', 'config.json', 'manifest.json']);
  }

  async function prepareCluster(): Promise<void> {
    folder = mkdtempSync(join(tmpdir(), 'shoal-mistakes-'));
    cleanups.push(() => rmSync(folder, { recursive: true }));
    const files = { crlf: '#!/bin/sh\r\ntrue\r\n', bare: 'true\n', login: 'hunter22\n', full: '', plain: '' };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o755 });
    cleanups.push(startClient(lab(), [process.execPath, '-e', receiverProgram, folder]).stop);
    await formCluster(lab(), 1);
    await packForeignImage();
    for (const line of [
      `load -i ${folder}/image.tar`,
      'run -d --network host shoal/web:1 sh -c "httpd -p 8103; httpd -f -p 8104"',
    ]) {
      const { code, stderr } = await docker(host(), 'engine', ...splitWords(line));
      assert.equal(code, 0, stderr);
    }
    for (const name of ['crlf', 'bare']) await must(`config create ${name} ${folder}/${name}`);
    await must(`secret create login ${folder}/login`);
    await must('notify add full --format webhook --url http://10.99.0.100:8099/full');
    await must('notify add plain --logs=false --format webhook --url http://10.99.0.100:8099/plain');
  }

  before(async () => {
    await prepareCluster();
    await Promise.all(
      healthyServices.map((service) => shoalOutput(host(), ...creation(service).toSpliced(2, 0, '-d'))),
    );
    // A message lists at most 20 problems.
    for (const half of [commonMistakes.slice(0, 13), commonMistakes.slice(13)]) {
      await Promise.all(half.map(createUntilExplained));
      await eventually(async () => {
        const { name } = half.find((one) => !notified('full').some(isAbout(one.name))) ?? {};
        return name && `no notification of ${name}: ${waitingOutput.get(name)}`;
      });
    }
    const [proxy, browser] = [new SocketProxy(host().apiSocket), await TestBrowser.start()];
    cleanups.push(
      () => proxy.stop(),
      () => browser.close(),
    );
    const page = await browser.open(await proxy.start());
    await page.locator('.problems').waitFor();
    await page.evaluate("document.querySelectorAll('.problems button').forEach((button) => button.click())");
    const dashboard = await page.locator('.problems > li').allInnerTexts();
    shown = { dashboard, status: await statusTexts(), problems: (await report()).Problems };
  });
  after(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  for (const { name, cause, says } of commonMistakes) {
    it(`show the cause of ${name} in the waiting command, the status, the dashboard and a notification`, () => {
      assert.deepEqual(
        shown.problems.filter(isAbout(name)).map(({ Facts, Code }) => Facts.reason ?? Code),
        [cause],
      );
      assert.match(waitingOutput.get(name)!, says);
      assert.match(naming(name, shown.status), says);
      assert.match(naming(name, shown.dashboard), says);
      assert.match(JSON.stringify(notified('full').filter(isAbout(name))), says);
    });
  }

  it('raise no problem for the healthy services beside them', async () => {
    const up = (await report()).Services.filter(({ Name, IsUp }) => Name.startsWith('ok-') && IsUp);
    assert.equal(up.length, healthyServices.length);
    assert.doesNotMatch(JSON.stringify([shown.problems, notified('full')]), /\bok-/);
  });

  it('put no output into inspect, nor into messages without logs', async () => {
    await eventually(() => notified('plain').some(isAbout('no-curl')));
    const texts = JSON.stringify([notified('plain'), await api(host(), 'GET', '/tasks')]);
    assert.doesNotMatch(texts, /curl: not found|db: Permission denied/);
  });

  it('suggest commands that show the log, and that fix a low memory limit', async () => {
    const outputs = [];
    const texts = await statusTexts();
    for (const { name } of commonMistakes) {
      for (const line of commandsIn(naming(name, texts))) {
        const { code, stdout, stderr } = await shoal(host(), ...splitWords(line));
        assert.equal(code, 0, `${line}: ${stderr}`);
        outputs.push(stdout, stderr);
      }
    }
    assert.match(outputs.join(), /db: Permission denied/);
    assert.deepEqual((await report()).Problems.filter(isAbout('low-limit')), []);
  });

  it('suggest flags that replace a failing health check command with a request by the node', async () => {
    const [, flags] = /(--no-healthcheck with --health-http)/.exec(naming('slow-check', await statusTexts())) ?? [];
    await must(`service update ${flags?.replace(' with', '')} / slow-check`);
    assert.deepEqual((await report()).Problems.filter(isAbout('slow-check')), []);
  });

  it('are named when an update rolls back, until the suggested command dismisses that', async () => {
    const flags =
      '--update-failure-action rollback --update-order start-first --update-monitor 1m --entrypoint "cat /settings"';
    const running = () => must('service ps -q --filter desired-state=running ok-web');
    const before = await running();
    const { code, stderr } = await shoal(host(), ...splitWords(`service update ${flags} ok-web`));
    const says = /rolled back\n.*exit code 1\n.*can't open '\/settings'/s;
    assert.equal(code, 1);
    assert.match(stderr, says);
    const text = naming('ok-web', await statusTexts());
    assert.match(text, says);
    assert.match(await must('service ps --format {{.DesiredState}} ok-web'), /^Running\nShutdown/);
    await must(commandsIn(text)[0]!);
    assert.deepEqual([(await report()).Problems.filter(isAbout('ok-web')), await running()], [[], before]);
  });
});
