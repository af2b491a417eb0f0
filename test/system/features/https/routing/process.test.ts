import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { backendsOf, useEntrances } from '../process/entrance-fixture.js';

describe('the passwords of an HTTP route in the bundled process', () => {
  const fixture = useEntrances();

  it('are hashed by a thread that starts after the process has given up root', async () => {
    // By Apache's `htpasswd` with -B and -m.
    const Users = [
      'bea:$2y$04$Hu1yp0/EHqeA1TbhU64ePelqSMh8QE4pprXlqwMGBRw6BUNfbuuZy',
      'max:$apr1$gF8fjqWR$rcG6jJWv7lKaGKn7JfPyy.',
    ];
    const desired = fixture.desired();
    const Steps = [complete('HttpStep', { Passwords: { Users } })];
    const routes = new Map([...desired.routes].map(([id, route]) => [id, { ...route, Steps }]));
    await fixture.daemon().apply({ ...desired, routes }, backendsOf(await fixture.task('one')));
    const statusOf = async (auth: string) => {
      const options = {
        host: '127.0.0.1',
        port: fixture.ports.PlainPort,
        headers: { host: 'shop.test' },
        agent: false,
      };
      const [response] = (await once(get({ ...options, auth }), 'response')) as [IncomingMessage];
      return response.resume().statusCode;
    };
    assert.deepEqual(await Promise.all(['bea:secret', 'max:secret', 'bea:other'].map(statusOf)), [200, 200, 401]);
  });
});
