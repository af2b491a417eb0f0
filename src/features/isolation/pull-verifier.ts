import { messageOf, ShoalError } from '../../model/errors.js';
import { repositoryOf } from '../../model/service/image-name.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { sha256Hex } from '../../model/sha256.js';
import type { AskWeb, RegistryWay } from '../../model/web-request.js';
import { pullReference } from '../../worker/engine/docker-engine.js';
import type { RecordFile } from '../../worker/images/record-file.js';
import type { NodeFeature } from '../../worker/tasks/node-feature.js';
import { addressOfRepository } from '../image-updates/registry/address.js';
import { loginFor } from '../image-updates/registry/login.js';
import { RegistrySession } from '../image-updates/registry/session.js';
import { type VerifiedLayers, verifyImage } from './verify-image.js';
import type { Layer } from './verify-layer.js';

/** Enough for 15 GB at 10 Mbit/s. */
const verification_ms_max = 4 * 3_600_000;
const records_max = 4_096;

/** Of the engine's `/info`. */
export interface PullSettings {
  DriverStatus?: string[][] | null;
  RegistryConfig?: { Mirrors?: string[] | null } | null;
}

interface VerifierInputs {
  reach(registry: string): Promise<RegistryWay>;
  engineInfo(): Promise<PullSettings>;
  records: RecordFile<string> | undefined;
  now(): number;
}

export function pullVerifier({ reach, engineInfo, records, now }: VerifierInputs): Required<NodeFeature>['verifyPull'] {
  return async ({ ServiceLabels, ServiceID }, image, auth, signal) => {
    const address = addressOfRepository(repositoryOf(image));
    const verified = records && layersOfStack(records, ServiceLabels[stackLabel] ?? ServiceID);

    async function verifyAt(mirror?: URL): Promise<string> {
      const way = await reach(mirror?.host ?? address.registry);
      const ask: AskWeb = (request) => way.ask({ ...request, signal });
      const session = new RegistrySession({
        address: { ...address, host: mirror?.host ?? address.host },
        login: mirror ? undefined : loginFor(address.registry, auth),
        way: { ask, isInsecure: way.isInsecure || mirror?.protocol === 'http:' },
        memory: {},
        timeout_ms: verification_ms_max,
        now,
      });
      return verifyImage(session, pullReference(image).tag, verified).catch((cause) => {
        // As any failed pull. `unavailable` would mean the engine, and no other node's copy would be tried.
        throw new ShoalError('not-found', `this node could not verify the image: ${messageOf(cause)}`, { cause });
      });
    }

    if (address.registry !== 'docker.io') return verifyAt();
    if (address.path.startsWith('library/')) return undefined;
    // Docker Hub has every blob that its manifests name, but its users choose the diff IDs. Only the containerd image store trusts those.
    const { DriverStatus, RegistryConfig } = await engineInfo();
    if (!DriverStatus?.flat().includes('io.containerd.snapshotter.v1')) return undefined;
    for (const mirror of RegistryConfig?.Mirrors ?? []) {
      const digest = await verifyAt(new URL(mirror)).catch(() => undefined); // as the engine, it tries the next
      if (digest !== undefined) return digest;
    }
    return verifyAt();
  };
}

function layersOfStack(records: RecordFile<string>, stack: string): VerifiedLayers {
  const keyOf = ({ digest, diffID }: Layer) => sha256Hex(`${digest} ${diffID} ${stack}`);
  return {
    has: async (layer) => (await records.all()).includes(keyOf(layer)),
    async add(layer) {
      await records.add(keyOf(layer)).catch(() => {}); // a lost record costs only a download
      await records.forget((await records.all()).slice(0, -records_max));
    },
  };
}
