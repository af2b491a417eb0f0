import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StartChecks } from '../../../src/migrations/check/check-at-start.js';
import { confirm } from '../../../src/migrations/check/confirmations.js';
import { checkOwnRules } from '../../../src/migrations/check/own-rules.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { levelLabel, previousLevel } from '../../../src/model/feature-level.js';

describe("the check of a node's own firewall rules", () => {
  const builtIn = '-A FORWARD -j DOCKER-USER\n-A DOCKER-USER -j RETURN\n';
  const own = `${builtIn}-A DOCKER-USER -p tcp -m tcp --dport 80 -j DROP\n`;
  const oldTable = 'table ip shoal {\n}';
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-own-rules-'));
    writeFileSync(join(directory, 'node.json'), '{}');
  });
  afterEach(() => rmSync(directory, { recursive: true }));
  const node = (tables: string, rules: string) => async (_: string, args: readonly string[]) => ({
    stdout: args[1]!.includes('nft --') ? tables : rules,
  });
  const check = (tables: string, rules: string) => checkOwnRules(directory, node(tables, rules));

  it("refuses while they see the task's port, until the owner confirms them", async () => {
    await assert.rejects(check(oldTable, own), /--dport 80.*--ctorigdstport.*\$ touch \S+firewall-checked/s);
    await confirm(directory, 'firewall');
    await check(oldTable, own);
  });

  it("refuses if the node has lost Shoal's table, which alone shows what they see", () =>
    assert.rejects(check('', own), /--dport 80/));

  it('passes without such rules, if what they see does not change, or outside a cluster', async () => {
    await check(oldTable, builtIn);
    await check(oldTable, own.replace('-m tcp --dport 80', '-m conntrack --ctorigdstport 8080 --ctdir ORIGINAL'));
    const bySet = '-m conntrack --ctorigdstport 8080 -m set --match-set containers dst';
    await assert.rejects(check(oldTable, own.replace('-m tcp --dport 80', bySet)), /--match-set/);
    await check(`${oldTable}\ntable ip docker-bridges`, own);
    await check('table ip shoal {\n\tchain before_iptables {\n}\n}', own);
    rmSync(join(directory, 'node.json'));
    await check('', own);
  });

  describe("at a daemon's start", () => {
    const routes = (FirewallMatchesPublishedPort?: boolean) =>
      complete('Routes', { Peers: [{ FirewallMatchesPublishedPort }] });

    async function start(tables: string): Promise<StartChecks> {
      const checks = new StartChecks(directory, node(tables, own));
      await checks.atStart(async () => {});
      return checks;
    }

    it('checks nothing in a cluster that the node creates or restores, also at its next start', async () => {
      rmSync(join(directory, 'node.json'));
      assert.equal((await start('')).rulesCheck, undefined);
      writeFileSync(join(directory, 'node.json'), '{}');
      assert.equal((await start(oldTable)).rulesCheck, undefined);
    });

    it("refuses at once if Shoal's table shows that they see the task's port", () =>
      assert.rejects(start(oldTable), /--dport 80/));

    it('counts as a previous node after a reboot, until a manager says that they see the published port', async () => {
      const pending = (await start('')).rulesCheck!;
      assert.ok(pending.admits({ Peers: [] }, assert.fail));
      assert.equal(pending.labels()[levelLabel], String(previousLevel));
      let passes = 0;
      for (const matches of [true, false]) assert.ok(pending.admits(routes(matches), () => passes++));
      assert.deepEqual([passes, pending.labels()], [1, {}]);
    });

    for (const when of ['after a reboot', 'when it joins'])
      it(`applies no routes ${when}, if a manager says that they see the task's port`, async () => {
        if (when === 'when it joins') rmSync(join(directory, 'node.json'));
        const checks = await start('');
        if (when === 'when it joins') await checks.beforeJoin();
        const { rulesCheck, refused } = checks;
        assert.ok(rulesCheck!.admits({ Peers: [] }, assert.fail), 'a cluster without routes has nothing to expose');
        for (const matches of [undefined, true]) assert.ok(!rulesCheck!.admits(routes(matches), assert.fail));
        await assert.rejects(refused, /--dport 80/);
        writeFileSync(join(directory, 'node.json'), '{}');
        await assert.rejects(start(''), /--dport 80/, 'the next start refuses at once');
      });
  });
});
