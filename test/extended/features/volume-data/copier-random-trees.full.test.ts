import assert from 'node:assert/strict';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { finishCopier } from '../../../helpers/copier.js';
import {
  assertSameTree,
  bashIn,
  describeTree,
  nodeAnHourAhead,
  nodeThatDies,
  useCopierFolders,
} from '../../../helpers/copier-trees.js';
import { scaled } from '../../../helpers/seeds.js';

// Lines of bash. `pick TEST N` sets $p to one of the entries that pass the test, `fresh N NAME` sets $n to a name in one of the folders.
const prelude = `
  shopt -s globstar dotglob nullglob
  pick() { local all=() one; for one in . ./**; do if [ -L "$one" ]; then [ $1 = -e ] && all+=("$one"); else [ $1 "$one" ] && all+=("$one"); fi; done
    [ \${#all[@]} -gt 0 ] && p=\${all[$2 % \${#all[@]}]}; }
  fresh() { pick -d $1 && n=$p/$2; }
  bytes() { yes $1 | head -c $2; true; }`;

const any = fc.noBias(fc.nat(999));
const one = <T>(...values: T[]) => fc.noBias(fc.constantFrom(...values));
const name = one('a', 'b', 'c', '.d', "$'\\xff\\xfe'", "'é f'", 'n'.repeat(255));
const size = one(0, 1, 4096, 5000, 8191, 8192, 8193, 16384, 40_000, 524_288, 530_000, 1_100_000);
const content = one('x', 'y'); // few, so that earlier contents come back
const line = (parts: TemplateStringsArray, ...values: fc.Arbitrary<unknown>[]) =>
  fc.tuple(...values).map((drawn) => String.raw({ raw: parts }, ...drawn));

const replaced = (make: fc.Arbitrary<string>) => line`fresh ${any} ${name} && rm -rf "$n" && ${make}`;
const newFile = replaced(line`bytes ${content} ${size} > "$n"`);
const write = line`pick -f ${any} && bytes ${content} ${size} | dd of="$p" bs=64k seek=${size} oflag=seek_bytes conv=notrunc`;
const link = line`pick ${one('-f', '-e')} ${any} && from=$p && fresh ${any} ${name} && ln -PfT "$from" "$n"`;
const change = fc.noBias(
  fc.oneof(
    { weight: 4, arbitrary: newFile },
    { weight: 4, arbitrary: write },
    { weight: 4, arbitrary: link },
    { weight: 3, arbitrary: replaced(line`mkdir "$n"`) },
    { weight: 3, arbitrary: line`pick -f ${any} && truncate -s ${size} "$p"` },
    { weight: 2, arbitrary: line`pick -e ${any} && from=$p && fresh ${any} ${name} && mv -fT "$from" "$n"` },
    replaced(line`ln -s nowhere/${name} "$n"`),
    replaced(line`mknod "$n" ${one('p', 'c 1 3', 'b 4000 70000')}`),
    line`pick -f ${any} && fallocate -p -o ${size} -l ${size} "$p"`,
    line`pick -f ${any} && cp -a "$p" copy && mv -fT copy "$p"`,
    line`pick -e ${any} && rm -rf "$p"`,
    line`pick -e ${any} && chown -h ${any}:${one(0, 7, 4_000_000_000)} "$p"`,
    line`pick ${one('-f', '-d', '-p')} ${any} && chmod ${one('0', '644', '4755', '2750', '1777')} "$p"`,
    line`pick -e ${any} && touch -h -d @${one(-1000, 0, 1_700_000_000, 5_000_000_000)}.123456${any} "$p"`,
    line`pick -e ${any} && setfattr -h -n ${one('user.a', 'trusted.b')} -v ${one("''", '0x00ff', 'text')} "$p"`,
    line`pick -e ${any} && setfattr -h -x ${one('user.a', 'trusted.b')} "$p"`,
    line`pick ${one('-f', '-d')} ${any} && setfacl ${one('-m u:5:rw', '-d -m g:6:rx', '-b')} "$p"`,
    line`pick -f ${any} && setcap cap_net_raw+ep "$p"`,
  ),
);
const rounds = fc.array(fc.array(change, { minLength: 14, maxLength: 20 }), { minLength: 5, maxLength: 5 });

/** Many changes are impossible, such as a move of a folder into itself. */
const apply = (folder: string, lines: string[]) =>
  bashIn(folder, `set +e +o pipefail; exec 2>/dev/null; ${prelude}\n${lines.join('\n')}\ntrue`);

const steps = (max: number) => fc.noBias(fc.nat(max));
const death = fc.record({
  of: one('sender', 'receiver', 'receiver that applies', 'receiver that applies', 'receiver that applies'),
  after: steps(250),
  /** Of the first programs that are to finish its work. */
  finishersAfter: fc.array(steps(100), { maxLength: 2 }),
});

describe('the copier, with random trees', () => {
  const newFolders = useCopierFolders();

  it('leaves the copy like the volume after each pass, whatever has changed before it', async () => {
    const property = fc.property(rounds, async (changes) => {
      const { source, target, start } = newFolders();
      const { transfer, close } = start({ sendWith: nodeAnHourAhead });
      for (const [round, lines] of changes.entries()) {
        apply(source, lines);
        await transfer.pass({ isLast: round === 3 });
        if (round >= 2) await transfer.commit();
        assertSameTree(target, source);
      }
      await close();
    });
    await fc.assert(property, { numRuns: scaled(8), endOnFailure: true });
  });

  it('makes an exact copy from a base that has diverged, and leaves the base as it is', async () => {
    const property = fc.property(rounds, async ([first, second, ofBase, ...later]) => {
      const { source, target, make, start } = newFolders();
      const base = make('base');
      apply(source, [...first!, ...second!]);
      bashIn(base, `cp -a ${source} 0`);
      apply(join(base, '0'), ofBase!.slice(0, 7));
      const before = describeTree(base);
      const { transfer, close } = start({ sendWith: nodeAnHourAhead, base });
      for (const lines of later) {
        apply(source, lines);
        await transfer.pass({ isLast: false });
        await transfer.commit();
        assertSameTree(target, source);
      }
      await close();
      assert.deepEqual(describeTree(base), before);
    });
    await fc.assert(property, { numRuns: scaled(8), endOnFailure: true });
  });

  it('leaves a committed state, whichever program is killed when', async () => {
    const property = fc.property(rounds, death, async (changes, { of, after, finishersAfter }) => {
      const { source, target, state, make, start } = newFolders();
      const [armed, applying] = [join(make('marks'), 'armed'), join(state, 'applying')];
      const { transfer, close } = start({
        sendWith: [
          ...(of === 'sender' ? nodeThatDies(after * 2, armed) : [process.execPath]),
          ...nodeAnHourAhead.slice(1),
        ],
        receiveWith: of === 'sender' ? undefined : nodeThatDies(after, of === 'receiver' ? armed : applying),
      });
      apply(source, changes.slice(0, 2).flat());
      await transfer.pass({ isLast: false });
      await transfer.commit();
      writeFileSync(armed, '');

      let committed = describeTree(source);
      let offered = committed;
      try {
        // Passes of one journal undo each other's work, and a later round may be the one that is broken off.
        for (const round of [changes.slice(2), changes.slice(0, 2)]) {
          for (const [at, lines] of round.entries()) {
            apply(source, lines);
            await transfer.pass({ isLast: at === round.length - 1 });
          }
          offered = describeTree(source);
          await transfer.commit();
          committed = offered;
        }
      } catch (error) {
        assert.match(String(error), /has exited|was lost/);
      }
      await close();

      const isApplying = existsSync(applying);
      assert.equal(existsSync(join(state, 'complete')), !isApplying);
      for (const steps of isApplying ? finishersAfter : [])
        await finishCopier(state, [target], nodeThatDies(steps, applying)).catch((error) =>
          assert.match(String(error), /has exited/),
        );
      await finishCopier(state, [target]);
      const found = describeTree(target);
      assert.deepEqual(found, isApplying || found.join() === offered.join() ? offered : committed);
      assert.deepEqual(
        readdirSync(state).filter((name) => name !== 'rehearsal'),
        ['complete'],
      );
    });
    await fc.assert(property, { numRuns: scaled(4), endOnFailure: true });
  });
});
