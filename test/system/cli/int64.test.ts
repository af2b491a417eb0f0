import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { cli } from '../../helpers/cli.js';
import { startFakeDaemon } from '../../helpers/fake-daemon.js';
import { stackRoutes } from '../../unit/cli/golden/stacks.js';

describe('a 64-bit integer above 2^53', () => {
  it('is printed exactly and kept by an update of other fields', async () => {
    const ulimits = '"Ulimits":[{"Name":"memlock","Hard":9223372036854775807,"Soft":9007199254740993}]';
    const service = `{"ID":"id1","Version":{"Index":7},"Spec":{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"x",${ulimits}}}}}`;
    const daemon = await startFakeDaemon({
      'GET /services/web': (_request: unknown, response: ServerResponse) => response.end(service),
      'POST /services/id1/update': {},
    });
    const inspect = (format: string) => cli(daemon, ['service', 'inspect', '--format', format, 'web']);
    try {
      assert.ok((await inspect('json')).out.includes(ulimits));
      assert.ok((await inspect('{{json .Spec.TaskTemplate.ContainerSpec}}')).out.includes(ulimits));
      const { err } = await cli(daemon, ['service', 'update', '-d', '--label-add', 'a=b', 'web']);
      assert.equal(err, '');
      const sent = daemon.requests.find(({ method }) => method === 'POST')?.text ?? '';
      assert.ok(sent.includes(ulimits), sent);
    } finally {
      await daemon.close();
    }
  });

  it('is exact in compose files', async () => {
    const daemon = await startFakeDaemon(stackRoutes);
    const input =
      'services: {web: {image: x, ulimits: {memlock: 9223372036854775807, nofile: {soft: 9007199254740993, hard: -1}}}}';
    try {
      const { err } = await cli(daemon, ['stack', 'deploy', '-d', '-c', '-', '--resolve-image=never', 's'], { input });
      assert.equal(err, '');
      const sent = daemon.requests.find(({ path }) => path.endsWith('/deploy'))?.text ?? '';
      assert.match(sent, /"Soft":9223372036854775807,"Hard":9223372036854775807/);
      assert.match(sent, /"Soft":9007199254740993,"Hard":-1/);
      assert.match(
        (await cli(daemon, ['stack', 'config', '-c', '-'], { input })).out,
        /memlock: 9223372036854775807\n/,
      );
    } finally {
      await daemon.close();
    }
  });
});
