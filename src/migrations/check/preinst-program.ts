// Part of the Debian package's preinst, which runs it with the Node.js of the installed release. Arguments: the daemon's address, and flags of
// `shoal upgrade`.
import { setTimeout } from 'node:timers/promises';
import { createClient } from '../../cli/base/client/client.js';
import { tryRun } from '../../lab/run.js';
import { systemClock } from '../../model/async/clock.js';
import { messageOf } from '../../model/errors.js';
import { checkUpgrade, describeCheck, upgradeRefusal } from './check-upgrade.js';
import { checkOwnRules } from './own-rules.js';

const [host = '', ...flags] = process.argv.slice(2);
const isForced = flags.includes('--force');
const override = 'To upgrade anyway, set SHOAL_UPGRADE_FLAGS=--force for apt-get or dpkg.';
const client = createClient(host);

async function main(): Promise<void> {
  try {
    const sleep = (delay_ms: number) => setTimeout(delay_ms);
    const check = await checkUpgrade({ client, clock: systemClock, sleep, runOnNode: tryRun });
    if (check.obstacles.length > 0 && !isForced) throw upgradeRefusal(check, false, '');
    process.stdout.write(describeCheck(check));
  } catch (thrown) {
    if (!isForced) throw new Error(`${messageOf(thrown).trim()}\n${override}`);
    process.stderr.write(`shoal: ${messageOf(thrown).trim()}\n`);
  }
  await checkOwnRules('/var/lib/shoal');
}

main()
  .catch((thrown) => {
    process.stderr.write(`shoal: ${messageOf(thrown)}\n`);
    process.exitCode = 1;
  })
  .finally(() => client.close());
