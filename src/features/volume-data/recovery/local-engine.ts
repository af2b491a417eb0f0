// What a restore needs of this machine's engine before there is a cluster.

import { readdir } from 'node:fs/promises';
import type { Api } from '../../../api/http/request-context.js';
import { containerImagesOf, registryAuthOf } from '../../../manager/images/needed-images.js';
import { normaliseImageName, repositoryOf } from '../../../model/service/image-name.js';
import { mountedImages } from '../../../model/service/image-pin.js';
import type { ImagePin, RecoveryInfo } from '../../../model/types.js';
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

/** One warning for each image of a service that neither the repository, this machine nor its registry has. */
export async function findMissingImages(api: Api, view: View, { Images }: RecoveryInfo): Promise<string[]> {
  const isSaved = (reference: string) => Images.some(({ Reference }) => Reference === reference);
  const warnings = [...view.list('Service')].flatMap(({ Spec, RegistryAuth }) => {
    const { Name, TaskTemplate } = Spec!;
    const mounted = mountedImages(TaskTemplate)
      .map(normaliseImageName)
      .filter((image) => !isSaved(image))
      .map((image) => checkImage(api, Name, image, registryAuthOf(view, image)));
    const own = containerImagesOf(TaskTemplate);
    if (own.length > 0 && own.every(({ Reference }) => isSaved(Reference))) return mounted;
    return [
      checkImage(api, Name, TaskTemplate?.ContainerSpec?.Image ?? '', RegistryAuth, TaskTemplate?.ImagePin),
      ...mounted,
    ];
  });
  return (await Promise.all(warnings)).flatMap((warning) => warning ?? []);
}

async function checkImage(
  api: Api,
  service: string,
  name: string,
  auth: string,
  pin?: ImagePin | null,
): Promise<string | undefined> {
  const { engine } = api.backend.machine!;
  const image = pin?.Digest ? `${repositoryOf(name)}@${pin.Digest}` : name;
  const keys = pin?.Images.map(({ Key }) => Key) ?? [];
  const found = await engine
    .request<ImageContent>('an inspect', 'GET', `/images/${encodeURI(image)}/json`)
    .catch(() => undefined);
  if (found && (keys.length === 0 || keys.includes(imageKey(found)))) return undefined;
  if (keys.length > 0 && !pin?.Digest)
    return `the image ${name} of ${service} existed only on the lost nodes: load it, or build and deploy it again`;
  if (typeof (await api.registries.lookUp(image, auth)).result === 'string') return undefined;
  return `the image ${image} of ${service} is not on this machine, and its registry lacks it or does not respond`;
}

/** They may be left from a rehearsal or a first deployment, or be newer than any backup: only the owner knows. */
export async function findExistingVolumes({ backend }: Api, { Data }: RecoveryInfo): Promise<string[]> {
  const { engine, hostname } = backend.machine!;
  const names = Data.flatMap(({ To, Volumes }) => (To === hostname ? Volumes : []));
  const volumes = new CopyVolumes(engine);
  const warnings = names.map(async (name) => {
    if (!name.startsWith('/'))
      return (await volumes.find(name))
        ? `this machine has a volume ${name} already, which is not overwritten. If nothing needs it: docker volume rm ${name}, or once the restore has begun: shoal volume rm --node ${hostname} ${name}`
        : [];
    // Not through the engine, which would create it. A daemon that cannot see it leaves this to the restore.
    return (await readdir(name).catch(() => [])).some((entry) => entry !== 'lost+found')
      ? `this machine has data in ${name} already, which is not overwritten. To restore a backup there, move that data away`
      : [];
  });
  return (await Promise.all(warnings)).flat();
}
