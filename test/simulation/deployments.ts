import assert from 'node:assert/strict';
import { seededRandom } from '../../src/model/random.js';
import { CheckedDeployer } from '../helpers/deployments/checked-deployer.js';
import { commonFeatures, composeFeatures, droppedFeatures, labelFeatures } from '../helpers/deployments/features.js';
import { GeneratedStack } from '../helpers/deployments/generated-stack.js';
import { StackCluster } from '../helpers/deployments/stack-cluster.js';
import {
  assertAsIfNew,
  driftIncidents,
  harmlessIncidents,
  letHappen,
  rememberStack,
} from '../helpers/deployments/stack-history.js';
import type { Settings } from './settings.js';

/** All features are dealt out among this many seeds. */
export const round = 8;
const versions = 4;
const features = { ...labelFeatures, ...commonFeatures, ...droppedFeatures, ...composeFeatures };

const lastNumber = ({ cluster }: CheckedDeployer) => [...cluster.store.list('Deployment')].at(-1)!.Number;

/** Generated changes drop mounts and backups. The owner reads the refusal, and does what it says. */
async function acceptingLosses(run: CheckedDeployer['deploy']): ReturnType<CheckedDeployer['deploy']> {
  const outcome = await run();
  const isForData = outcome.warnings.some((line) => line.startsWith('To continue anyway, add --accept-data-loss'));
  return isForData ? run('--accept-data-loss') : outcome;
}

/** Returns what it has met: incidents, the first words of effects, and the labels of services. */
async function deployVersions(
  seed: number,
  deployer: CheckedDeployer,
  log: (line: string) => void,
): Promise<Set<string>> {
  const seen = new Set<string>();
  const random = seededRandom(seed);
  const dealt = Object.keys(features).filter((_, at) => at % round === seed % round);
  const stack = new GeneratedStack(random, features, dealt);
  const resolve = `--resolve-image=${['always', 'never'][random.below(2)]}`;
  /** What the stack was after each deployment, by its number. */
  const meanings = new Map<number, () => void>();
  const note = (what: readonly string[]) => {
    for (const one of what) seen.add(one);
    log(what.join(', '));
  };
  for (let version = 1; version <= versions; stack.change(seed * (versions - 1) + version++)) {
    const flags = [resolve, ...(random.below(2) === 0 ? ['--prune'] : [])];
    log(`version ${version}: ${flags.join(' ')} ${JSON.stringify(JSON.parse(stack.files()['compose.yml']!).services)}`);
    deployer.write(stack.files());
    const { isRefused, objects, tasks, warnings } = await acceptingLosses((...more) =>
      deployer.deploy(...flags, ...more),
    );
    assert.equal(isRefused, stack.isFaulty, warnings.join('\n'));
    note(isRefused ? ['refusal'] : objects.map((line) => line.replace(/ \S+$/, '')));
    if (isRefused) continue;
    note([...tasks.map((line) => line.split(' ')[0]!), ...(warnings.length > 0 ? ['warning'] : [])]);
    for (const { Spec } of deployer.cluster.services()) for (const label in Spec!.Labels) seen.add(label);
    await assertAsIfNew(deployer, flags);
    // A deployment without a change gets no number, and a service that it no longer lists may have been changed by hand.
    if (!meanings.has(lastNumber(deployer))) meanings.set(lastNumber(deployer), rememberStack(deployer.cluster));
    await deployer.deployUnchanged(...flags);
    const incidents = await letHappen(harmlessIncidents, deployer, random);
    note(incidents);
    if (incidents.length > 0) await deployer.deployUnchanged(...flags);
    note(await letHappen(driftIncidents, deployer, random));
  }
  const [number, assertRestored] = [...meanings][random.below(meanings.size)]!;
  log(`rollback to ${number}`);
  const { isRefused, warnings } = await acceptingLosses((...more) => deployer.rollBack(`--to=${number}`, ...more));
  assert.ok(!isRefused, warnings.join('\n'));
  assertRestored();
  return seen;
}

/** A generated stack is deployed in several versions, and rolled back. */
export async function simulateDeployments(seed: number, Labels: Settings) {
  const cluster = await new StackCluster(seed).start();
  // A dry run announces that tasks will wait for a node, and not the rollback that follows if none joins.
  cluster.changeLeader('releases');
  const story: string[] = [];
  try {
    const stored = cluster.store.cluster()!;
    const Cluster = { ...stored, Spec: { ...stored.Spec, Labels } };
    cluster.api.backend.commit({ Operations: [{ Action: 'update', Cluster }] });
    const seen = await deployVersions(seed, new CheckedDeployer(cluster), (line) => story.push(line));
    return Object.fromEntries([...seen].map((what) => [what, 1]));
  } catch (error) {
    if (error instanceof Error) error.message += `\n\n${story.join('\n')}`;
    throw error;
  } finally {
    await cluster.api.stop();
  }
}
