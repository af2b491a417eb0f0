import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';

const sentence = String.raw`(?:\b(?:Err|Message|message)|\.(?:answer|error|Reason|StopFirstReason)|messageOf\(\w+\))`;
const matching = new RegExp(
  [
    String.raw`${sentence}(?: \?\? '')?\)?\??\.(?:startsWith|endsWith|includes|match)\(`,
    String.raw`${sentence}(?: \?\? '')?\)?\.split\((?!'\\n')`,
    String.raw`\.(?:test|exec)\((?:\(\w+ as Error\))?[\w.?]*${sentence}`,
    String.raw`${sentence} [!=]== (?:'[^']|\w+(?:Text|Message)\b)`,
  ].join('|'),
);

/** Whose texts they read, which have no codes. */
const readersOfOthers: Readonly<Record<string, string>> = {
  'api/volumes/engine-usage.ts': 'the engine',
  'cli/base/change-message.ts': "the user's --message",
  'cli/swarm/init.ts': "Docker's Swarm mode",
  'daemon/host/inspect-network.ts': 'iproute2',
  'features/git-deploy/program/deploy-commit.ts': "values of the user's files, which an error quotes",
  'features/image-updates/registry/machine/engine-reach.ts': 'OpenSSL',
  'features/migration/import/read-swarm.ts': "Docker's Swarm mode",
  'features/migration/takeover/run-steps.ts': "Docker's Swarm mode",
  'features/notifications/formats/send.ts': 'OpenSSL',
  'features/notifications/formats/without-logs.ts': 'hooks and backup commands, as nodes of any version quote them',
  'features/server-setup/ssh/remote-server.ts': 'sudo',
  'features/volume-data/restic/program/check-job.ts': 'restic',
  'features/volume-data/restic/program/save-job.ts': 'restic',
  'features/volume-data/restic/restic-machine.ts': 'the engine',
  'manager/event-store/redis-event-store.ts': 'Redis',
  'migrations/steps/services.ts': 'state without reasons',
  'model/service/registry-failure.ts': 'the engine',
  'network/tools/iptables.ts': 'iptables',
  'worker/disk-watch.ts': 'the engine',
  'worker/engine/docker-engine.ts': 'the engine',
  'worker/engine/image-damage.ts': 'the engine',
  'worker/engine/run-command.ts': 'the engine',
  'worker/networks/engine-bridges.ts': 'the engine',
  'worker/secrets/assigned-data.ts': "Go's form of errors in templates",
  'worker/tasks/outside-changes.ts': 'the engine',
  'worker/tasks/task-container.ts': 'the engine',
  'worker/tasks/task-end.ts': 'the engine',
  'worker/tasks/task-image.ts': 'the engine',
};

describe('a message', () => {
  it('is matched only where the text of another program enters: our own have reasons', () => {
    const src = join(packageRoot(), 'src');
    const matchers = readdirSync(src, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.tsx?$/.test(name))
      .filter((name) =>
        readFileSync(join(src, name), 'utf8')
          .split('\n')
          .some((line) => !line.includes('typeof ') && matching.test(line)),
      );
    assert.deepEqual(matchers.sort(), Object.keys(readersOfOthers).sort());
  });
});
