import assert from 'node:assert/strict';
import { discoveryTime_ms } from '../../../../../src/manager/reconcile/networking/discovering-proxies.js';
import type { ContainerSpecInit } from '../../../../../src/model/types.js';
import { validateLabels } from '../../../../../src/model/validate/labels.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('the time that proxies need to discover a change of tasks', () => {
  const routed = { 'traefik.http.services.web.loadbalancer.server.port': '80' };
  const traefik = { Image: 'traefik:v3' };
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.commit(['public', 'other'].map((ID) => ({ Action: 'create', Network: { ID, Spec: { Name: ID } } })));
  });

  const add = (name: string, ContainerSpec: ContainerSpecInit, Labels = {}, Target = 'public') =>
    world.create(name, 1, { Labels, TaskTemplate: { ContainerSpec, Networks: [{ Target }] } });
  const seconds = (Labels: Record<string, string>) => discoveryTime_ms(world.store, add('web', {}, Labels)) / 1000;

  const byLabels: [Record<string, string>, number][] = [
    [routed, 20],
    [{ 'Traefik.Enable': 'True' }, 20],
    [{ ...routed, 'traefik.swarm.lbswarm': 'false' }, 20],
    [{}, 0],
    [{ ...routed, 'traefik.enable': 'false' }, 0],
    [{ ...routed, 'traefik.swarm.lbSwarm': 'true' }, 0],
    [{ ...routed, 'traefik.docker.lbswarm': '1' }, 0],
    [{ ...routed, 'shoal.lb.discovery': 'off' }, 0],
    [{ ...routed, 'shoal.lb.discovery': '1m' }, 65],
    [{ 'shoal.lb.discovery': '10s' }, 15],
  ];
  for (const [labels, expected] of byLabels) {
    it(`is ${expected} s beside Traefik for a service with ${JSON.stringify(labels)}`, () => {
      add('proxy', traefik);
      assert.equal(seconds(labels), expected);
    });
  }

  const byNeighbour: [ContainerSpecInit, number][] = [
    [{ Image: 'registry.example.com/infra/traefik@sha256:0' }, 20],
    [{ Image: 'edge', Mounts: [{ Type: 'bind', Source: '/run/docker.sock', Target: '/socket' }] }, 20],
    [{ Image: 'edge', Args: ['--providers.swarm.endpoint=tcp://socket-proxy:2375'] }, 20],
    [{ ...traefik, Args: ['--providers.swarm.refreshSeconds=30'] }, 35],
    [{ ...traefik, Args: ['--providers.swarm.refreshseconds', '1m'] }, 65],
    [{ ...traefik, Args: ['--providers.docker.swarmModeRefreshSeconds=5s'] }, 10],
    [{ Image: 'edge', Env: ['TRAEFIK_PROVIDERS_SWARM_REFRESHSECONDS=2'] }, 7],
    [{ ...traefik, Args: ['--providers.swarm.refreshSeconds=soon'] }, 20],
    [{ Image: 'traefik/whoami' }, 0],
    [{ Image: 'postgres' }, 0],
  ];
  for (const [container, expected] of byNeighbour) {
    it(`is ${expected} s for a service with Traefik's labels beside ${JSON.stringify(container)}`, () => {
      add('neighbour', container);
      assert.equal(seconds(routed), expected);
    });
  }

  it('is that of the slowest Traefik on the networks of the service', () => {
    add('quick', { ...traefik, Args: ['--providers.swarm.refreshSeconds=1'] });
    add('slow', traefik);
    add('elsewhere', { ...traefik, Args: ['--providers.swarm.refreshSeconds=60'] }, {}, 'other');
    assert.equal(seconds(routed), 20);
  });

  it('is none for Traefik itself, which has labels for its dashboard', () => {
    assert.equal(discoveryTime_ms(world.store, add('proxy', traefik, routed)), 0);
  });

  it('counts a container of docker run on the network as Traefik', () => {
    const Spec = { NetworkAttachmentSpec: { ContainerID: 'c' }, Networks: [{ Target: 'public' }] };
    world.commit([{ Action: 'create', Task: { ID: 'container', Spec } }]);
    assert.equal(seconds(routed), 20);
  });

  it('is refused as a label unless it is a duration of at most ten minutes, or off', () => {
    for (const text of ['15', '0s', '-1s', '11m', 'on', '']) {
      assert.throws(
        () => validateLabels('Spec', 'service', { 'shoal.lb.discovery': text }),
        /Labels\["shoal\.lb\.discovery"\].* such as 30s \(at most 10m\), or off/,
      );
    }
  });
});
