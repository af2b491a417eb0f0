import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';

describe('the command line of a setup over SSH', () => {
  const refusals = {
    'swarm init root@server.invalid': /such as ssh:\/\/root@server\.invalid/,
    'swarm init --allow-existing': /needs a server/,
    'swarm init --availability never ssh://server.invalid': /invalid availability/,
    'swarm init ssh://root:password@server.invalid': /cannot contain a password/,
    'node add ssh://a.invalid ssh://b.invalid/run/shoal.sock': /invalid server/,
    '-H ssh://server.invalid upgrade': /add --all/,
    'node add --role leader ssh://a.invalid': /use worker, manager/,
    'node add --advertise-addr 192.0.2.1 ssh://a.invalid ssh://b.invalid': /several servers cannot share/,
  };
  for (const [command, expected] of Object.entries(refusals)) {
    it(`is refused before any login: ${command}`, async () => {
      const { code, out, err } = await cli({ host: 'unix:///nonexistent/shoal.sock' }, command.split(' '));
      assert.match(err, expected);
      assert.deepEqual([code > 0, out], [true, '']);
    });
  }
});
