import assert from 'node:assert/strict';
import type { MountInit, TaskInit } from '../../../../src/model/types.js';
import { containerConfig } from '../../../../src/worker/container/container-config.js';
import type { NodeSockets } from '../../../../src/worker/container/docker-socket.js';
import { assignedTask } from '../../../helpers/worker/worker-node.js';

const description = { Hostname: 'docker', Platform: { OS: 'linux', Architecture: 'x86_64' } };
const sockets: NodeSockets = { api: '/run/shoal.sock', engine: () => '/run/docker-engine.sock' };
const bind = (Source: string): MountInit => ({ Type: 'bind', Source, Target: '/docker.sock', ReadOnly: true });
const engineLabel = { 'shoal.docker-socket': 'engine' };

function hostConfig(mount: MountInit, OptionLabels = {}, init: TaskInit = {}, ofNode = sockets) {
  const task = assignedTask(1, 'node0000000000000000000001', { Mounts: [mount], OptionLabels }, init);
  const node = { address: '10.0.0.1', description, sockets: ofNode };
  const { HostConfig } = containerConfig(task, node, { Mounts: [], Binds: [] }, []);
  assert.equal(task.Spec?.ContainerSpec?.Mounts[0]?.Source, mount.Source);
  return HostConfig;
}
const sourceOf = (...given: Parameters<typeof hostConfig>) => hostConfig(...given).Mounts?.[0]?.Source;

describe("a task that mounts Docker's socket", () => {
  it("gets the daemon's socket, however the path is spelled", () => {
    for (const path of [
      '/var/run/docker.sock',
      '/run/docker.sock',
      '//var/run/docker.sock',
      '/var/run/docker.sock/',
      '/var/./lib/../run//docker.sock',
      '/run/{{.Node.Hostname}}.sock',
    ]) {
      const { Source, Target, ReadOnly } = hostConfig(bind(path)).Mounts![0]!;
      assert.deepEqual([Source, Target, ReadOnly], ['/run/shoal.sock', '/docker.sock', true], path);
    }
  });

  it('gets it with a label for SELinux too', () => {
    const { Binds } = hostConfig(bind('/run/docker.sock'), { 'shoal.volumes.selinux': '/docker.sock:z' });
    assert.deepEqual(Binds, ['/run/shoal.sock:/docker.sock:ro,z']);
  });

  it('keeps its other mounts', () => {
    for (const path of ['/var/run', '/srv/run/docker.sock', '/run/docker.sock.old', '/run/user/1000/docker.sock'])
      assert.equal(sourceOf(bind(path)), path);
  });

  it("gets the engine's socket by a label, also from a manager that does not know the label", () => {
    assert.equal(sourceOf(bind('/run/docker.sock'), engineLabel), '/run/docker-engine.sock');
    assert.equal(sourceOf(bind('/run/docker.sock'), {}, { ServiceLabels: engineLabel }), '/run/docker-engine.sock');
  });

  it("gets the engine's socket from a daemon that has no unix socket", () => {
    assert.equal(sourceOf(bind('/run/docker.sock'), {}, {}, { ...sockets, api: undefined }), '/run/docker-engine.sock');
  });
});
