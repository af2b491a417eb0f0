import assert from 'node:assert/strict';
import type { Host } from '../../../src/lab/hosts/host.js';
import { copyVolumeName } from '../../../src/model/volume/copies.js';
import { eventually } from '../eventually.js';
import { docker } from '../lab.js';
import { dataFolder } from './numbered-rows.js';
import { sumsQuery } from './pgbench.js';

const name = 'trial';
/** Any other marker in the copy's state means that a round is being applied. */
const clone = `test -e /state/complete && cp -a /copy/. ${dataFolder}`;

/**
 * Starts PostgreSQL on a clone of the volume `data` in a copy, beside the cluster, and reads it. A copier that feeds the copy stands still while
 * the clone is made.
 */
export async function readCopiedDatabase(host: Host, copyID: string, isFed: boolean) {
  const engine = (...args: string[]) => docker(host, 'engine', ...args);
  const problemOf = async (...args: string[]) => {
    const { code, stderr } = await engine(...args);
    return code === 0 ? undefined : `docker ${args.join(' ')}: ${stderr}`;
  };
  const must = async (...args: string[]) => assert.equal(await problemOf(...args), undefined);
  await must(
    ...['run', '--detach', '--name', name, '--network', 'none', '--env', 'POSTGRES_PASSWORD_FILE=/dev/null'],
    ...['-v', `${copyVolumeName(copyID)}:/state:ro`, '-v', `${copyVolumeName(copyID, 'data')}:/copy:ro`],
    ...['postgres:18', 'sh', '-c', 'until [ -e /tmp/cloned ]; do sleep 0.1; done; exec /entrypoint.sh'],
  );
  try {
    await eventually(async () => {
      if (isFed) await must('pause', `shoal-copier-receive-${copyID}`);
      try {
        return await problemOf('exec', name, 'sh', '-c', `${clone} && touch /tmp/cloned`);
      } finally {
        if (isFed) await must('unpause', `shoal-copier-receive-${copyID}`);
      }
    });
    let lines: string[] = [];
    await eventually(async () => {
      const queries = ['-c', sumsQuery, '-c', 'select number from rows'];
      const { code, stdout, stderr } = await engine('exec', name, 'psql', '-XAt', '-U', 'postgres', ...queries);
      lines = stdout.trim().split('\n');
      return code === 0 ? undefined : stderr + (await engine('logs', '--tail', '10', name)).stderr;
    });
    return { sums: lines[0]!.split('|'), rows: new Set(lines.slice(1).map(Number)) };
  } finally {
    await engine('rm', '--force', '--volumes', name);
  }
}
