import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { encodeLogFrame, stdoutStream } from '../../../src/model/encoding/log-frames.js';
import { cli } from '../../helpers/cli.js';
import { ErrorResponse, type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('commands for all tasks of several services', () => {
  const service = (Name: string) => ({
    ID: Name,
    Version: { Index: 7 },
    Spec: { Name, TaskTemplate: { ContainerSpec: { Image: 'web' }, ForceUpdate: 2 } },
  });
  const line = (text: string) => encodeLogFrame(stdoutStream, Buffer.from(`${text}\n`));
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon({ 'GET /services': [service('shop_web'), service('shop_db')] });
    for (const name of ['shop_web', 'shop_db']) {
      daemon.routes[`GET /services/${name}`] = service(name);
      daemon.routes[`POST /services/${name}/update`] = {};
      daemon.routes[`GET /services/${name}/logs`] = (_: unknown, response: ServerResponse) => response.end(line(name));
    }
  });
  afterEach(() => daemon.close());

  describe('shoal service restart', () => {
    it('forces an update that changes nothing else, also after a service that does not exist', async () => {
      const { code, out, err } = await cli(daemon, ['service', 'restart', '-d', 'none', 'shop_web']);
      assert.deepEqual([code, out], [1, 'shop_web\n']);
      assert.match(err, /none/);
      const { Spec } = service('shop_web');
      assert.deepEqual(daemon.sent('POST /services/shop_web/update'), {
        ...Spec,
        TaskTemplate: { ...Spec.TaskTemplate, ForceUpdate: 3 },
      });
    });
  });

  describe('shoal stack logs', () => {
    const logs = (...flags: string[]) => cli(daemon, ['stack', 'logs', '--raw', ...flags, 'shop']);

    it('prints those of each service of the stack, with the flags of service logs', async () => {
      assert.deepEqual(await logs('--tail', '20'), { code: 0, out: 'shop_db\nshop_web\n', err: '' });
      assert.match(daemon.requests[0]!.query.filters!, /com\.docker\.stack\.namespace=shop/);
      assert.equal(daemon.requests.at(-1)!.query.tail, '20');
    });

    it('follows all services at once', async () => {
      const open: ServerResponse[] = [];
      for (const name of ['shop_web', 'shop_db']) {
        daemon.routes[`GET /services/${name}/logs`] = (_: unknown, response: ServerResponse) => {
          response.write(line(name));
          if (open.push(response) === 2) for (const one of open) one.end();
        };
      }
      assert.deepEqual((await logs('--follow')).out.split('\n').sort(), ['', 'shop_db', 'shop_web']);
    });

    it('prints the others where one service has none, and fails with its name', async () => {
      daemon.routes['GET /services/shop_db/logs'] = new ErrorResponse(501, 'its log driver cannot be read');
      const { code, out, err } = await logs();
      assert.deepEqual([code, out], [1, 'shop_web\n']);
      assert.match(err, /shop_db: .*its log driver cannot be read/);
    });

    it('fails for a stack without services', async () => {
      daemon.routes['GET /services'] = [];
      assert.match((await logs()).err, /nothing found in stack: shop/);
    });
  });
});
