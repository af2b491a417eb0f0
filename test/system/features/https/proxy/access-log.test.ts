import assert from 'node:assert/strict';
import { LogBudget } from '../../../../../src/features/https/process/log-budget.js';
import { accessLine } from '../../../../../src/features/https/proxy/access-line.js';
import { eventually } from '../../../../helpers/eventually.js';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

/** As the daemon gets it. */
function logged(line: string) {
  const budget = new LogBudget(new ManualClock());
  budget.add('access', line);
  return JSON.parse(budget.take()!.access[0]!);
}

describe('a line of the access log', () => {
  const start = useProxies();

  it('has long fields whole while they fit, and else their beginning', async () => {
    const at = await start();
    at.settings = { LogsAccess: true };
    await at.serve();
    const paths = [`/${'a'.repeat(1500)}`, `/${'a'.repeat(9000)}`];
    for (const path of paths) await at.ask(path, { headers: { 'user-agent': 'curl' } });
    await eventually(() => at.accessLines.length === 2);
    assert.deepEqual(
      at.accessLines.map(logged).map(({ path, status, agent }) => [path, status, agent]),
      [
        [paths[0], 200, 'curl'],
        [`/${'a'.repeat(596)}…`, 200, 'curl'],
      ],
    );
  });

  it('is JSON with all its fields, however long each is, and whatever must be escaped', () => {
    const texts = ['client', 'user', 'method', 'host', 'path', 'service', 'agent', 'error'];
    const others = {
      ...{ time: '2030-01-01T00:00:00.000Z', scheme: 'https', protocol: 'HTTP/1.1', status: 200 },
      ...{ bytes: Number.MAX_SAFE_INTEGER, duration_ms: 31_536_000_000.5, task: 't'.repeat(64) },
      service_id: 's'.repeat(25),
    };
    for (const piece of ['a', '"', '\\', '\x01', 'é', '🐟', 'a\x01🐟']) {
      const long = piece.repeat(3000);
      const fields = logged(accessLine({ ...others, ...Object.fromEntries(texts.map((name) => [name, long])) }));
      assert.deepEqual({ ...fields, ...others }, fields);
      for (const name of texts) {
        assert.match(fields[name], /^\P{Surrogate}+…$/u);
        assert.ok(long.startsWith(fields[name].slice(0, -1)));
      }
    }
  });
});
