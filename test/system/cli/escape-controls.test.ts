import assert from 'node:assert/strict';
import { smallSpec } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import { VolumeCluster } from '../../helpers/reported-volumes.js';

describe('terminal escapes in a label', () => {
  const note = 'a\x1b]0;title\x07\x9b2J\rb';
  let cluster: VolumeCluster;
  before(async () => {
    cluster = await new VolumeCluster().start();
    await cluster.deploy(smallSpec('web', { Labels: { note } }));
  });
  after(() => cluster.stop());

  const inspect = async (flags: string[], environment = {}) =>
    (await cli({ host: `unix://${cluster.socket}` }, ['service', 'inspect', ...flags, 'web'], environment)).out;

  it('are shown as text, while the colours of a template stay', async () => {
    const shown = String.raw`a\u001b]0;title\u0007\u009b2J\u000db`;
    assert.ok((await inspect(['--pretty'])).includes(shown));
    assert.equal(await inspect(['-f', '\x1b[1m{{.Spec.Labels.note}}'], { columns: 80 }), `\x1b[1m${shown}\n`);
  });

  it('reach scripts exactly, by JSON or by a template', async () => {
    assert.equal(JSON.parse(await inspect([]))[0].Spec.Labels.note, note);
    assert.equal(await inspect(['-f', '{{.Spec.Labels.note}}']), `${note}\n`);
  });
});
