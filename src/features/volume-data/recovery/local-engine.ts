// What a restore needs of this machine's engine before there is a cluster.

import { readdir } from 'node:fs/promises';
import type { Api } from '../../../api/http/request-context.js';
import { nodeImagesOf } from '../../../manager/images/needed-images.js';
import { repositoryOf } from '../../../model/service/image-name.js';
import type { RecoveryInfo } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { type ImageContent, imageKey } from '../../../worker/engine/image-key.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import { CopyVolumes } from '../machine/copy-volumes.js';
import { ResticMachine } from '../restic/restic-machine.js';

export function localRestic({ backend, clock, log }: Api): ResticMachine {
  const [engine, nodeID] = [backend.machine!.engine, 'recovery'];
  const containers = new ProgramContainers(engine, nodeID, log, backend.machine!.diskReserve);
  return new ResticMachine({
    nodeID,
    engine,
    containers,
    volumes: new CopyVolumes(engine),
    clock,
    log,
    alone: (_, work) => work(),
  });
}

/** One warning for each service whose image neither the repository, this machine nor its registry has. */
export async function findMissingImages(api: Api, view: View, { Images }: RecoveryInfo): Promise<string[]> {
  const engine = api.backend.machine!.engine;
  const warnings = [...view.list('Service')].map(async ({ Spec, RegistryAuth }) => {
    const saved = nodeImagesOf(Spec?.TaskTemplate).map((one) =>
      Images.some(({ Reference }) => Reference === one.Reference),
    );
    if (saved.length > 0 && saved.every(Boolean)) return [];
    const { ContainerSpec, ImagePin } = Spec?.TaskTemplate ?? {};
    const name = ContainerSpec?.Image ?? '';
    const image = ImagePin?.Digest ? `${repositoryOf(name)}@${ImagePin.Digest}` : name;
    const keys = ImagePin?.Images.map(({ Key }) => Key) ?? [];
    const found = await engine
      .request<ImageContent>('an inspect', 'GET', `/images/${encodeURI(image)}/json`)
      .catch(() => undefined);
    if (found && (keys.length === 0 || keys.includes(imageKey(found)))) return [];
    if (keys.length > 0 && !ImagePin?.Digest)
      return `the image ${name} of ${Spec?.Name} existed only on the lost nodes: load it, or build and deploy it again`;
    if (typeof (await api.registries.lookUp(image, RegistryAuth)).result === 'string') return [];
    return `the image ${image} of ${Spec?.Name} is not on this machine, and its registry lacks it or does not respond`;
  });
  return (await Promise.all(warnings)).flat();
}

/** They may be left from a rehearsal or a first deployment, or be newer than any backup: only the owner knows. */
export async function findExistingVolumes({ backend }: Api, { Data }: RecoveryInfo): Promise<string[]> {
  const { engine, hostname } = backend.machine!;
  const names = Data.flatMap(({ To, Volumes }) => (To === hostname ? Volumes : []));
  const volumes = new CopyVolumes(engine);
  const warnings = names.map(async (name) => {
    if (!name.startsWith('/'))
      return (await volumes.find(name))
        ? `this machine has a volume ${name} already, which is not overwritten. If nothing needs it: docker volume rm ${name}`
        : [];
    // Not through the engine, which would create it. A daemon that cannot see it leaves this to the restore.
    return (await readdir(name).catch(() => [])).some((entry) => entry !== 'lost+found')
      ? `this machine has data in ${name} already, which is not overwritten. To restore a backup there, move that data away`
      : [];
  });
  return (await Promise.all(warnings)).flat();
}
