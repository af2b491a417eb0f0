import { Duplex } from 'node:stream';
import { ShoalError } from '../../../../src/model/errors.js';
import { composeLabels } from '../../../../src/model/service/compose-labels.js';
import type { MountConfig } from '../../../../src/worker/engine/container.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import type { Host } from '../hosts/host.js';

/** As `docker compose up -d` with `restart: always`. */
export async function startComposeService(
  host: Host,
  project: string,
  service: string,
  Mounts: MountConfig[],
): Promise<SimulatedContainer> {
  const Labels = { [composeLabels.project]: project, [composeLabels.service]: service };
  const config = { Image: service, Labels, HostConfig: { Mounts } };
  // The engine's witness takes every container for a task.
  const id = await SimulatedEngine.prototype.create.call(host.engine, `${project}-${service}-1`, config);
  host.engine.containers.get(id)!.restartPolicy = 'always';
  await host.engine.start(id);
  return host.engine.containers.get(id)!;
}

/** A connection to the part of the engine's API with which a manager finds a project. */
export async function connectEngine({ engine, process, name }: Host): Promise<Duplex> {
  if (process === undefined) throw new ShoalError('unavailable', `${name} is down`);
  const listed = [...engine.containers.values()].map((one) => ({
    Id: one.id,
    Names: [`/${one.name}`],
    State: one.phase,
    Labels: one.labels,
    Mounts: engine.volumes.mountsOf(one).map(({ source, target }) => ({
      ...(source.startsWith('/') ? { Type: 'bind', Source: source } : { Type: 'volume', Name: source }),
      Destination: target,
      RW: true,
    })),
    HostConfig: { RestartPolicy: { Name: one.restartPolicy } },
  }));
  return new Duplex({
    read() {},
    write(request, _encoding, done) {
      const path = String(request).split(' ')[1];
      const body = JSON.stringify(path === '/networks' ? [] : (listed.find(({ Id }) => path?.includes(Id)) ?? listed));
      if (path) this.push(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      done();
    },
  });
}
