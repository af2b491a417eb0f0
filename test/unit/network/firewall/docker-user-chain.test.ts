import assert from 'node:assert/strict';
import type { Logger } from 'winston';
import { ShoalError } from '../../../../src/model/errors.js';
import { DockerUserChain } from '../../../../src/network/firewall/docker-user-chain.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';

const ours = '-m mark --mark 0x53000000/0xff000000 -j ACCEPT';
const exempt = '-m mark --mark 0x5340ffff -j ACCEPT';
const engine = (...rules: string[]) => new Map([['DOCKER-USER', rules]]);

/** The filter rules of both variants of iptables, by chain, and the commands that are here; `iptables` is the nft one. */
class Machine implements KernelTools {
  readonly said: string[] = [];
  readonly asked: string[] = [];
  policy = 'ACCEPT';
  isFlushed = false;
  /** The engine has taken out its jump, to put it first again. */
  isCreatingNetwork = false;
  nftTable = '';
  /** Rules that another program puts first in the chain, one just before each of our insertions. */
  racingRules: string[] = [];
  constructor(
    readonly nft: Map<string, string[]>,
    readonly legacy?: Map<string, string[]>,
    private readonly commands = ['iptables', 'iptables-nft', 'iptables-legacy', 'nft'],
  ) {}

  async run(command: string, words: readonly string[]): Promise<string> {
    this.asked.push([command, ...words].join(' '));
    if (!this.commands.includes(command)) throw new ShoalError('not-found', command);
    if (command === 'nft') {
      if (!this.nftTable.includes(words.slice(1).join(' '))) throw new ShoalError('unavailable', 'No such file');
      return this.nftTable;
    }
    if (words[0] === '--version') return `iptables v1.8.9 (${command.endsWith('legacy') ? 'legacy' : 'nf_tables'})`;
    const [, action = '', chain = '', ...rest] = words;
    const filter = command.endsWith('legacy') ? this.legacy! : this.nft;
    if (action === '-S') return this.list(filter);
    const rules = filter.get(chain) ?? (['FORWARD', 'INPUT'].includes(chain) ? [] : undefined);
    if (rules === undefined) throw new ShoalError('unavailable', 'No chain/target/match by that name.');
    filter.set(chain, rules);
    if (action === '-I' && chain !== 'FORWARD') rules.unshift(...this.racingRules.splice(0, 1));
    const at = rules.indexOf(rest.join(' '));
    const hidden = chain === 'FORWARD' && this.hasImplicitJump(filter) && rest[0] !== '1' ? 1 : 0;
    if (action === '-I') rules.splice(Number(rest[0]) - 1 - hidden, 0, rest.slice(1).join(' '));
    else if (at < 0) throw new ShoalError('unavailable', 'Bad rule');
    else rules.splice(at, 1);
    return '';
  }
  private hasImplicitJump(filter: Map<string, string[]>): boolean {
    return filter.has('DOCKER-USER') && !this.isFlushed && !filter.get('FORWARD')?.includes('-j DOCKER-USER');
  }
  /** The engine's chain is reached unless FORWARD was flushed. */
  private list(filter: Map<string, string[]>): string {
    const jump = this.hasImplicitJump(filter) ? ['-j DOCKER-USER'] : [];
    if (this.isCreatingNetwork) jump[0] = '-j DOCKER-ISOLATION-STAGE-1';
    const all = new Map([['INPUT', []], ['FORWARD', []], ...filter]);
    const forward = all.get('FORWARD')!;
    all.set('FORWARD', forward.toSpliced(forward[0] === exempt ? 1 : 0, 0, ...jump));
    const chains = [...all].map(([chain, rules]) => [
      chain.startsWith('DOCKER') ? `-N ${chain}` : `-P ${chain} ${this.policy}`,
      ...rules.map((rule) => `-A ${chain} ${rule}`),
    ]);
    return `${chains.flat().join('\n')}\n`;
  }
  async setSysctl() {}
  sysctl() {
    return undefined;
  }
  hasDevice() {
    return false;
  }
  legacyTables() {
    return this.legacy === undefined ? [] : ['nat', 'filter'];
  }
  readonly chain = new DockerUserChain('ip', this, {
    warn: (words: string) => this.said.push(words),
  } as unknown as Logger);
}

/** As nft 1.0.6 shows what engine 29 has for a bridge of ours, `rules` among them. */
const engineTable = (rules: string, policy = 'accept') => `table ip docker-bridges {
\tmap filter-forward-in-jumps {
\t\ttype ifname : verdict
\t\telements = { "shl5" : jump filter-forward-in__shl5 }
\t}

\tchain filter-FORWARD {
\t\ttype filter hook forward priority filter; policy ${policy};
\t\toifname vmap @filter-forward-in-jumps
\t}

\tchain filter-forward-in__shl5 {
\t\tct state established,related counter packets 0 bytes 0 accept
\t\tiifname "shl5" counter packets 0 bytes 0 accept comment "ICC"
\t\t${rules}
\t}
}
`;
const drop = 'counter packets 0 bytes 0 drop comment "UNPUBLISHED PORT DROP"';

describe('the accept rule in DOCKER-USER', () => {
  it('is added once, after an administrator’s rules and before the final return', async () => {
    const machine = new Machine(engine('-s 192.0.2.0/24 -j DROP', '-j RETURN'));
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.nft.get('DOCKER-USER'), ['-s 192.0.2.0/24 -j DROP', ours, '-j RETURN']);
    await machine.chain.remove();
    assert.deepEqual(machine.nft.get('DOCKER-USER'), ['-s 192.0.2.0/24 -j DROP', '-j RETURN']);
  });

  it('ends up after rules that a script inserts into a closed chain at the same time', async () => {
    for (const count of [1, 2, 5]) {
      const machine = new Machine(new Map([['INPUT', ['-j DROP']]]));
      const drops = Array.from({ length: count }, (_, at) => `-s 192.0.2.${at} -j DROP`);
      machine.racingRules = drops.toReversed();
      await machine.chain.ensureAccepted();
      await machine.chain.ensureAccepted();
      assert.deepEqual(machine.nft.get('INPUT'), [...drops, ours, '-j DROP']);
    }
  });

  it('ends up after rules that a script inserts at the same time', async () => {
    const machine = new Machine(engine('-j RETURN'));
    machine.racingRules = ['-s 192.0.2.1 -j DROP'];
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.nft.get('DOCKER-USER'), ['-s 192.0.2.1 -j DROP', ours, '-j RETURN']);
  });

  it('makes way for appended rules, and follows the jump to the chain', async () => {
    const machine = new Machine(engine(ours, '-j DROP'));
    machine.nft.set('FORWARD', [ours, '-j DOCKER-USER', '-j DOCKER-FORWARD', exempt, ours]);
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.nft.get('DOCKER-USER'), ['-j DROP']);
    assert.deepEqual(machine.nft.get('FORWARD'), [exempt, '-j DOCKER-USER', ours, '-j DOCKER-FORWARD']);
    machine.asked.length = 0;
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.asked, ['iptables-nft -w -S']);
    await machine.chain.remove();
    assert.deepEqual(machine.nft.get('FORWARD'), ['-j DOCKER-USER', '-j DOCKER-FORWARD']);
  });

  it('is reported as a problem while listing the rules times out', async () => {
    const machine = new Machine(engine('-j RETURN'));
    await machine.chain.ensureAccepted();
    const { run } = machine;
    machine.run = () => Promise.reject(new ShoalError('unavailable', 'timed out'));
    for (let scan = 0; scan < 2; scan++) await machine.chain.ensureAccepted();
    assert.match(machine.chain.problem, /timed out/);
    machine.run = run;
    await machine.chain.ensureAccepted();
    assert.equal(machine.chain.problem, '');
  });

  it('is added to the iptables variant that the engine uses, and removed from there', async () => {
    for (const nft of [new Map(), engine('-j RETURN')]) {
      const machine = new Machine(nft, engine('-j RETURN'));
      await machine.chain.ensureAccepted();
      assert.deepEqual(machine.legacy!.get('DOCKER-USER'), [ours, '-j RETURN']);
      if (nft.has('DOCKER-USER')) assert.deepEqual(nft.get('DOCKER-USER'), [ours, '-j RETURN']);
      assert.deepEqual(machine.said, []);
      await machine.chain.remove();
      for (const filter of [machine.nft, machine.legacy!]) assert.ok(![...filter.values()].flat().includes(ours));
    }
  });

  it('is added to FORWARD and INPUT when these drop by default and the engine has no chain', async () => {
    const ufw = ['-j ufw-before-input'];
    const refusing = ['-p tcp -m tcp --dport 22 -j ACCEPT', '-j REJECT --reject-with icmp-host-prohibited'];
    const machine = new Machine(
      new Map([
        ['FORWARD', ufw],
        ['INPUT', refusing],
      ]),
      engine('-j RETURN'),
    );
    machine.policy = 'DROP';
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.nft.get('FORWARD'), ['-j ufw-before-input', ours]);
    assert.deepEqual(machine.nft.get('INPUT'), [refusing[0], ours, refusing.at(-1)]);
    assert.deepEqual([machine.legacy!.get('FORWARD'), machine.legacy!.get('INPUT')], [[exempt, ours], [ours]]);
    await machine.chain.remove();
    for (const filter of [machine.nft, machine.legacy!]) assert.ok(![...filter.values()].flat().includes(ours));
  });

  it('is added to FORWARD once that was flushed and no longer leads to the engine’s chain, which is reported', async () => {
    const machine = new Machine(engine('-j RETURN'));
    machine.policy = 'DROP';
    await machine.chain.ensureAccepted();
    assert.deepEqual([machine.nft.get('FORWARD'), machine.said], [[exempt, ours], []]);
    machine.nft.delete('FORWARD');
    machine.isFlushed = true;
    machine.nft.set('DOCKER-USER', []);
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.nft.get('FORWARD'), [ours]);
    assert.equal(machine.said.length, 1);
    assert.match(machine.said[0]!, /restart the engine/);
  });

  it('reports a flush that has deleted the engine’s chain too', async () => {
    const machine = new Machine(engine('-j RETURN'));
    await machine.chain.ensureAccepted();
    machine.nft.clear();
    for (let scan = 0; scan < 2; scan++) await machine.chain.ensureAccepted();
    assert.match(machine.chain.problem, /restart the engine/);
  });

  it('reports no flush when the engine’s chain is out of reach for one scan', async () => {
    const machine = new Machine(engine('-j RETURN'));
    for (const isFlushed of [false, true, false, true]) {
      machine.isFlushed = isFlushed;
      await machine.chain.ensureAccepted();
    }
    assert.deepEqual(machine.said, []);
  });

  it('reports no flush when scan after scan meets the engine as it creates a network', async () => {
    const machine = new Machine(engine('-j RETURN'));
    machine.isCreatingNetwork = true;
    for (let scan = 0; scan < 3; scan++) await machine.chain.ensureAccepted();
    assert.deepEqual(machine.said, []);
  });

  it('takes one command a scan for each variant, and is restored by the next one when it was removed', async () => {
    const machine = new Machine(new Map(), engine('-j RETURN'));
    await machine.chain.ensureAccepted();
    machine.asked.length = 0;
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.asked, ['iptables-legacy -w -S', 'iptables-nft -w -S']);
    machine.legacy!.set('DOCKER-USER', ['-j RETURN']);
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.legacy!.get('DOCKER-USER'), [ours, '-j RETURN']);
  });

  it('follows the engine when that begins to use the other variant', async () => {
    const machine = new Machine(engine('-j RETURN'), new Map());
    await machine.chain.ensureAccepted();
    machine.nft.clear();
    machine.legacy!.set('DOCKER-USER', ['-j RETURN']);
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.deepEqual(machine.legacy!.get('DOCKER-USER'), [ours, '-j RETURN']);
  });

  it('asks for the command that is missing, once', async () => {
    const machine = new Machine(new Map(), engine('-j RETURN'), ['iptables', 'nft']);
    await machine.chain.ensureAccepted();
    await machine.chain.ensureAccepted();
    assert.equal(machine.said.length, 1);
    assert.match(machine.said[0]!, /install the command iptables-legacy \(Debian's package: iptables\)/);
  });

  it('is no failure where the engine has no such chain', async () => {
    const machine = new Machine(new Map());
    await machine.chain.ensureAccepted();
    await machine.chain.remove();
    assert.deepEqual(machine.said, []);
    assert.ok(!machine.asked.some((line) => line.includes('legacy')), 'asking would make the tables');
  });

  it('is asked for, once, where the engine filters by nftables and does not know our mark', async () => {
    const marked = (mark: string) =>
      `meta mark ${mark} counter packets 0 bytes 0 accept comment "ALLOW FW MARK"\n\t\t${drop}`;
    for (const [rules, isAsked] of [
      [drop, true],
      [marked('0x00000001'), true],
      [marked('0x53000000/8'), false],
      [marked('& 0xff000000 == 0x53000000'), false],
      ['counter packets 0 bytes 0 accept comment "UNPROTECTED"', false],
    ] as const) {
      const machine = new Machine(new Map());
      machine.nftTable = engineTable(rules);
      await machine.chain.ensureAccepted();
      await machine.chain.ensureAccepted();
      assert.equal(machine.said.length, isAsked ? 1 : 0, rules);
      if (!isAsked) continue;
      assert.match(machine.said[0]!, /--bridge-accept-fwmark=0x53000000\/0xff000000/);
      machine.nftTable = engineTable(marked('0x53000000/8'));
      for (let look = 0; look < 10; look++) await machine.chain.ensureAccepted();
      assert.equal(machine.said.length, 1, 'nothing is asked for once the owner has set it');
    }
  });

  it('cannot help where such an engine drops all that is forwarded, which is said', async () => {
    const machine = new Machine(new Map());
    machine.nftTable = engineTable('counter packets 0 bytes 0 accept comment "UNPROTECTED"', 'drop');
    await machine.chain.ensureAccepted();
    assert.match(machine.said.join(), /--ip-forward-no-drop/);
    assert.equal(machine.chain.precedesEngine, false);
  });
});
