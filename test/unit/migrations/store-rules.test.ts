import assert from 'node:assert/strict';
import type { OperationInit } from '../../../src/model/types.js';
import { LocalProposer } from '../../helpers/local-proposer.js';

describe('an entry in the log of an earlier release', () => {
  /** Whether the store of a cluster at that level accepts the last operation. */
  function accepts(FeatureLevel: number, Labels: Record<string, string>, operations: OperationInit[]): boolean {
    const local = new LocalProposer();
    const Cluster = { ID: 'c', FeatureLevel, Spec: { Labels } };
    local.commit({ Operations: [{ Action: 'create', Cluster }, ...operations.slice(0, -1)] });
    try {
      local.commit({ Operations: operations.slice(-1) });
      return true;
    } catch {
      return false;
    }
  }
  const byLevel = (Labels: Record<string, string>, operations: OperationInit[]) =>
    [3, 4, 5, 7].map((level) => accepts(level, Labels, operations));
  const service = (ID: string, Labels: Record<string, string>) => ({
    Action: 'create',
    Service: { ID, Spec: { Name: ID, Labels } },
  });
  const secret = { Action: 'create', Secret: { ID: 's', Spec: { Name: 'key' } } };
  const removal = { Action: 'remove', Kind: 'Secret', ID: 's' };

  it('gives a hostname to a second service only before routes existed', () => {
    const Labels = { 'shoal.http.host': 'shop.test' };
    assert.deepEqual(byLevel({}, [service('a', Labels), service('b', Labels)]), [true, false, false, false]);
  });

  it('removes a secret unless that release knew its use', () => {
    assert.deepEqual(byLevel({ 'shoal.acme.secret': 'key' }, [secret, removal]), [true, false, false, false]);
    assert.deepEqual(byLevel({ 'shoal.acme.dns-credentials': 'key' }, [secret, removal]), [true, true, false, false]);
    const backup = { 'shoal.backup': '@daily', 'shoal.backup.password': 'key' };
    assert.deepEqual(byLevel(backup, [secret, removal]), [true, true, false, false]);
  });

  it('records what it allocates from level 3 on', () => {
    const lastNumbers = [0, 3].map((FeatureLevel) => {
      const local = new LocalProposer();
      const Operations = [
        { Action: 'create', Cluster: { ID: 'c', FeatureLevel } },
        { Action: 'create', Node: { ID: 'n' } },
      ];
      local.commit({ Operations });
      return local.store.cluster()!.LastAllocated?.NodeNumber;
    });
    assert.deepEqual(lastNumbers, [undefined, 1]);
  });
});
