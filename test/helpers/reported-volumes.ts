import { buildLabels } from '../../src/model/feature-level.js';
import type { NodeInit, VolumeDescriptionInit, VolumeInit } from '../../src/model/types.js';
import { ApiFixture } from './api-fixture.js';

export const stackLabels = (stack: string) => ({ 'com.docker.stack.namespace': stack });

/** A cluster behind an API whose nodes node1, node2 and node3 report volumes, as a test says. */
export class VolumeCluster extends ApiFixture {
  #volumes = 0;

  override async start(): Promise<this> {
    await super.start();
    this.backend.initCluster().addNode({ ID: 'n2' }, 'node2').addNode({ ID: 'n3' }, 'node3');
    for (const Hostname of ['node1', 'node2', 'node3'])
      this.observeNode(Hostname, {
        Description: { Hostname, Platform: { OS: 'linux' }, Engine: { Labels: buildLabels() } },
      });
    return this;
  }

  nodeID(name: string): string {
    return [...this.backend.view.list('Node')].find(({ Description }) => Description?.Hostname === name)!.ID;
  }

  observeNode(name: string, observed: NodeInit): void {
    this.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: this.nodeID(name), ...observed } }] });
  }

  /** Returns its ID. It is owned by the stack of its label, unless `more` says otherwise. */
  addVolume(node: string, Name: string, description: VolumeDescriptionInit = {}, more: VolumeInit = {}): string {
    const ID = `volume${++this.#volumes}`.padEnd(25, 'x');
    const Owner = { Stack: description.Labels?.['com.docker.stack.namespace'] ?? '' };
    const Volume = { ID, NodeID: this.nodeID(node), Description: { Name, Driver: 'local', ...description }, Owner };
    this.backend.commit({ Operations: [{ Action: 'create', Volume: { ...Volume, ...more } }] });
    return ID;
  }

  /** A task of the service that runs on the node. */
  addTask(name: string, node: string, Slot = 1): void {
    const { ID: ServiceID, Spec, SpecVersion } = this.backend.view.byName('Service', name)!;
    const task = { ID: `task${Slot}${name}`, ServiceID, ServiceName: name, Slot, NodeID: this.nodeID(node) };
    const Status = { State: 'running' as const, RunningAt: '2030-01-01T00:00:00Z' };
    const Task = { ...task, Spec: Spec!.TaskTemplate, SpecVersion, DesiredState: 'running' as const, Status };
    this.backend.commit({ Operations: [{ Action: 'create', Task }] });
  }

  /** The header with a new access token. */
  async tokenOf(Name: string, Role: string, Stack = ''): Promise<{ Authorization: string }> {
    const { body } = await this.call('POST', '/shoal/tokens/create', { Name, Role, Stack });
    return { Authorization: `Bearer ${body.Token}` };
  }

  /** Creates the service, or updates the one of its name. */
  deploy(spec: { Name: string }, headers = {}, query = '') {
    const version = this.backend.view.byName('Service', spec.Name)?.Version?.Index;
    const path = version === undefined ? 'create?' : `${spec.Name}/update?version=${version}`;
    return this.call('POST', `/services/${path}&${query}`, spec, headers);
  }
}

/** A service with one mount; of a stack, as a client deploys it, unless `stack` is ''. */
export function mounting(Name: string, stack: string, mount: object, Constraints: string[] = [], over = {}) {
  const Labels: Record<string, string> =
    stack === '' ? {} : { ...stackLabels(stack), 'com.docker.stack.image': 'lab/bb' };
  const ContainerSpec = { Image: 'lab/bb', Mounts: [{ Type: 'volume', Target: '/data', ...mount }] };
  return { Name, Labels, TaskTemplate: { ContainerSpec, Placement: { Constraints } }, ...over };
}
