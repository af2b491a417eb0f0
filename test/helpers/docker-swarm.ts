import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DockerSwarm } from '../../src/features/migration/import/read-swarm.js';
import { packageRoot } from '../../src/model/package-root.js';

// biome-ignore lint/suspicious/noExplicitAny: a test changes what an engine answered
type Answers = Record<string, any>;

/**
 * What Docker Engine 20.10 answered as the only manager of a Swarm with services of many kinds: by route, as `startFakeDaemon` takes them. A new copy
 * each time.
 */
export function recordedSwarm(): Answers {
  return JSON.parse(readFileSync(join(packageRoot(), 'test/data/docker-swarm/answers.json'), 'utf8'));
}

/** The same as it is after reading. */
export function swarmOf(answers: Answers): DockerSwarm {
  return {
    apiVersion: 'v1.41',
    nodeID: answers['GET /info'].Swarm.NodeID,
    architecture: answers['GET /info'].Architecture,
    nodes: answers['GET /nodes'],
    networks: [
      ...answers['GET /networks'],
      ...Object.keys(answers).flatMap((route) => (route.startsWith('GET /networks/') ? [answers[route]] : [])),
    ],
    secrets: answers['GET /secrets'],
    configs: answers['GET /configs'],
    services: answers['GET /services'],
    tasks: answers['GET /tasks'],
  };
}
