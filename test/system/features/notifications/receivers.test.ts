import assert from 'node:assert/strict';
import type { DeliveryInit } from '../../../../src/model/types.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli, now_ms } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { sampleSigningKey } from '../../../helpers/notifications/messages.js';

// This API has no leader's controllers, so no address is ever asked.

describe('the settings of receivers', () => {
  const address = 'https://receiver.test/hidden';
  let api: ApiFixture;
  let authority: { certificatePEM: string; keyPEM: string };
  before(async () => {
    authority = await createAuthority(Date.now());
  });
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const create = (settings: object = {}) =>
    api.call('POST', '/shoal/receivers/create', { Name: 'ops', Format: 'webhook', URL: address, ...settings });
  const stored = () => api.backend.view.byName('Receiver', 'ops')!;
  const notify = (line: string, input?: string, files: Record<string, string> = {}) =>
    cli({ host: `unix://${api.socket}` }, ['notify', ...line.split(' ')], {
      files,
      ...(input !== undefined && { input }),
    });

  it('are refused with what is allowed, and without the secret', async () => {
    const refusals: [object, RegExp][] = [
      [{ Name: address }, /invalid name/],
      [{ Format: 'mail' }, /^Format: .* one of webhook, slack, ntfy, heartbeat$/],
      [{ URL: '' }, /^URL: a URL is required/],
      [{ URL: ['hidden'] }, /URL.*string/],
      [{ URL: 'receiver.test/hidden' }, /expected https:/],
      [{ URL: 'file:///hidden' }, /expected https:/],
      [{ URL: 'https://receiver.test:99999/hidden' }, /expected https:/],
      [{ URL: `${address}\n${address}` }, /a single URL/],
      [{ URL: `${address}#part` }, /%23/],
      [{ URL: 'https://ann:hidden%@receiver.test/' }, /%25/],
      [{ URL: address + 'x'.repeat(5_000) }, /at most 4096/],
      [{ Format: 'ntfy', URL: `${address}/` }, /end with the topic/],
      [{ Token: 'hidden\r\nX-Other: 1' }, /^Token: .*without spaces/],
      [{ Token: 'hidden', URL: 'https://ann:hidden@receiver.test/' }, /either credentials or a token/],
      [{ SigningKey: 'whsec_hidden' }, /24 to 64 bytes/],
      [{ SigningKey: sampleSigningKey.replace('whsec_', 'hidden') }, /expected whsec_/],
      [{ Format: 'slack', SigningKey: sampleSigningKey }, /only the format webhook/],
      [{ Severity: 'info' }, /one of warning, error$/],
      [{ Format: 'heartbeat', Severity: 'error' }, /does not report problems/],
      [{ Format: 'heartbeat', IncludesLogs: true }, /^IncludesLogs: .*does not report problems/],
      [{ Interval: 60e9 }, /only the format heartbeat/],
      [{ Format: 'heartbeat', Interval: 60 }, /60ns is not between 1s and 24h/],
      [{ RootsPEM: 'hidden' }, /^RootsPEM: it has no certificate/],
      [{ URL: 'http://receiver.test/hidden', RootsPEM: authority.certificatePEM }, /require an https:\/\/ URL/],
    ];
    for (const [settings, says] of refusals) {
      const { status, body, text } = await create(settings);
      assert.equal(status, 400, text);
      assert.match(body.message, says);
      assert.doesNotMatch(text, /hidden/);
    }
    assert.equal(api.backend.view.count('Receiver'), 0);
  });

  it('include logs unless they are switched off', async () => {
    const seen = [];
    for (const line of [
      `add --format slack --url ${address}`,
      'update --logs=false',
      'update --severity error',
      'update --logs',
    ]) {
      assert.equal((await notify(`${line} ops`)).code, 0);
      seen.push(stored().Spec?.IncludesLogs);
    }
    assert.deepEqual(seen, [true, false, false, true]);
  });

  it('get a warning where they are hardly meant', async () => {
    const warningsOf = async (Format: string, URL: string) =>
      (
        await api.call('POST', '/shoal/receivers/create?dryRun=true', { Name: 'ops', Format, URL })
      ).body.Warnings.join();
    assert.match(await warningsOf('webhook', 'https://hooks.slack.com/services/x'), /only the format slack/);
    assert.match(await warningsOf('slack', 'https://discord.com/api/webhooks/1/x'), /followed by \/slack/);
    assert.equal(await warningsOf('slack', 'https://discord.com/api/webhooks/1/x/slack'), '');
    assert.match(await warningsOf('ntfy', 'http://localhost/x'), /sent unencrypted.*whichever manager is the leader/);
  });

  it('need a free name, and room', async () => {
    for (let at = 0; at < 20; at++) assert.equal((await create({ Name: `ops${at}` })).status, 201);
    assert.equal((await create({ Name: 'ops0' })).status, 409);
    assert.match((await create()).body.message, /20 receivers at most/);
  });

  it('come from flags, files and standard input, and an update changes only what it names', async () => {
    const files = { token: 'one\n', key: `${sampleSigningKey}\n`, ca: authority.keyPEM + authority.certificatePEM };
    const added = await notify(
      'add ops --format webhook --url-file - --token-file token --signing-key-file key --ca-file ca',
      `${address}\n`,
      files,
    );
    assert.deepEqual(added, { code: 0, out: 'ops\n', err: '' });
    const first = stored().Spec!;
    assert.deepEqual(
      [first.URL, first.Token, first.SigningKey, first.Severity],
      [address, 'one', sampleSigningKey, 'warning'],
    );
    assert.equal(first.RootsPEM.trim(), authority.certificatePEM.trim());
    await notify('update ops --severity error');
    assert.deepEqual(stored().Spec, { ...first, Severity: 'error' });
    const { out, err } = await notify('update ops --new-signing-key --token-rm --ca-rm');
    assert.match(err, /shown only once/);
    assert.notEqual(out.trim(), sampleSigningKey);
    assert.deepEqual(stored().Spec, { ...first, Severity: 'error', SigningKey: out.trim(), Token: '', RootsPEM: '' });
  });

  it('come from files as Windows saves them, and no other encoding is quoted', async () => {
    const add = (name: string, content: Buffer) =>
      cli({ host: `unix://${api.socket}` }, ['notify', 'add', name, '--format', 'slack', '--url-file', 'file'], {
        files: { file: content },
      });
    for (const encoding of ['utf8', 'utf16le'] as const) {
      await add(encoding, Buffer.from(`\ufeff${address}\r\n`, encoding));
      assert.equal(api.backend.view.byName('Receiver', encoding)?.Spec?.URL, address);
    }
    const { err } = await add('ops', Buffer.from(`${address}é\n`, 'latin1'));
    assert.match(err, /^file:1: invalid UTF-8 text: save the file as UTF-8/);
    assert.doesNotMatch(err, /hidden/);
  });

  it('keep their name and format, and their token from another server', async () => {
    await create({ Token: 'one' });
    const update = async (settings: object) =>
      (await api.call('POST', '/shoal/receivers/ops/update', settings)).body.message;
    assert.match(await update({ Format: 'slack' }), /cannot be changed/);
    assert.match(await update({ Name: 'other' }), /cannot be changed/);
    assert.match(await update({ URL: 'https://other.test/' }), /not sent to another server/);
    assert.equal(await update({ URL: `${address}2` }), undefined);
    assert.equal(await update({ URL: 'https://other.test/', Token: 'two' }), undefined);
  });

  it('are not taken from a command line that lacks something or contradicts itself', async () => {
    for (const [line, says] of [
      [`add ops --url ${address}`, /--format is required/],
      ['add ops --format slack', /--url or --url-file/],
      [`add ops --format slack --url ${address} --url-file -`, /cannot be combined/],
      ['add ops --format slack --url-file - --token-file -', /cannot both read standard input/],
      ['add ops --format slack --url-file missing', /no such file/],
      ['update ops --token-file -', /data is empty/],
      ['update ops --interval 0s', /must be above 0/],
      ['update ops --severity error', /receiver ops not found/],
      ['test', /there is no receiver/],
    ] as const) {
      const { code, err } = await notify(line, '\n');
      assert.match(err, says);
      assert.notEqual(code, 0);
    }
  });

  it('stay as they are in dry runs, which show what would be sent', async () => {
    await create({ Token: 'hidden' });
    api.backend.addNode(
      { ID: 'lost', Spec: { Role: 'worker', Availability: 'active' }, Status: { State: 'down' } },
      'node2',
    );
    const index = api.backend.view.index;
    const outputOf = async (line: string) => (await notify(`${line} --dry-run`)).out;
    assert.equal(
      await outputOf(`add up --format heartbeat --interval 30s --url ${address}`),
      `Dry run: nothing was changed or sent.
up (heartbeat at https://receiver.test) would get a request every 30s.
A test would send this request:

    GET https://receiver.test/…
    cache-control: no-cache
`,
    );
    assert.match(
      await outputOf('update ops --severity error --new-signing-key'),
      /would get errors, with logs\. Current problems:\n\n {4}ERROR: node2 is down\n\nA test/,
    );
    assert.match(await outputOf('test'), /ops: node1 would send.*signature: v1,…\n.*Bearer ….*"type":"test"/s);
    assert.match(
      await outputOf('rm ops'),
      /ops \(webhook at .*\) would no longer get warnings and errors, with logs\.\n$/,
    );
    assert.equal(api.backend.view.index, index);
  });

  it('are listed and inspected with what has become of their messages, until they are removed', async () => {
    const before = new Date(now_ms - 300_000).toISOString();
    const states: [string, string, DeliveryInit][] = [
      ['ops', 'webhook', { DeliveredAt: before, Problems: [{ Problem: {} }, { Problem: { Until: before } }] }],
      ['chat', 'slack', { FailingSince: before, Err: 'HTTP 404' }],
      ['up', 'heartbeat', { DeliveredAt: before }],
      ['phone', 'ntfy', {}],
    ];
    for (const [Name, Format, delivery] of states) {
      const { ID } = (await create({ Name, Format })).body.Receiver;
      api.backend.commit({ Operations: [{ Action: 'create', Delivery: { ID, ...delivery } }] });
    }
    assert.deepEqual(
      (await notify('ls')).out
        .trim()
        .split('\n')
        .map((line) => line.trim().split(/ {2,}/).join('|')),
      [
        'NAME|FORMAT|SERVER|GETS|STATE|ERROR',
        'chat|slack|https://receiver.test|warnings and errors, with logs|Failing since 5 minutes ago|HTTP 404',
        'ops|webhook|https://receiver.test|warnings and errors, with logs|Delivered 5 minutes ago',
        'phone|ntfy|https://receiver.test|warnings and errors, with logs|Nothing to send yet',
        'up|heartbeat|https://receiver.test|a request every 1m|Working since 5 minutes ago',
      ],
    );
    assert.equal((await notify('inspect ops -f {{.State}},{{.OpenProblems}}')).out, 'ok,1\n');
    assert.deepEqual(await notify('rm ops gone up'), {
      code: 1,
      out: 'ops\nup\n',
      err: 'Error response from daemon: receiver gone not found\n',
    });
    assert.equal((await cli({ host: `unix://${api.socket}` }, ['__names', 'receiver'])).out, 'chat\nphone\n');
  });

  it('are in no event', async () => {
    await api.addEngine();
    await create({ Token: 'hidden' });
    await notify('update ops --severity error');
    await notify('rm ops');
    await api.call('POST', '/secrets/create', { Name: 'afterwards', Data: 'aGk=' });
    const { text } = await api.call('GET', `/events?since=1&until=${Date.now() / 1000 + 0.01}`);
    assert.match(text, /afterwards/);
    assert.doesNotMatch(text, /hidden|whsec_/);
  });

  it('end a test that waits for the leader when they are removed', async () => {
    await create();
    const tested = notify('test ops');
    await eventually(() => stored().Test?.IsDone === false);
    await notify('rm ops');
    assert.match((await tested).err, /receiver ops was removed/);
  });
});
