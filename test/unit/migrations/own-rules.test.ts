import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOwnRules, markRulesChecked } from '../../../src/migrations/check/own-rules.js';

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
  const check = (tables: string, rules: string) =>
    checkOwnRules(directory, async (_, args) => ({ stdout: args[1]!.includes('nft --') ? tables : rules }));

  it("refuses while they see the task's port, until the owner confirms them", async () => {
    await assert.rejects(check(oldTable, own), /--dport 80.*--ctorigdstport.*\$ touch \S+firewall-checked/s);
    await markRulesChecked(directory);
    await check(oldTable, own);
  });

  it("refuses if the node has lost Shoal's table, which alone shows what they see", () =>
    assert.rejects(check('', own), /--dport 80/));

  it('passes without such rules, if what they see does not change, or outside a cluster', async () => {
    await check(oldTable, builtIn);
    await check(`${oldTable}\ntable ip docker-bridges`, own);
    await check('table ip shoal {\n\tchain before_iptables {\n}\n}', own);
    rmSync(join(directory, 'node.json'));
    await check('', own);
  });
});
