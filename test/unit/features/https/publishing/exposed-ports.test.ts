import assert from 'node:assert/strict';
import { convertExpose } from '../../../../../src/compose/convert/expose.js';
import { routeRows } from '../../../../../src/features/https/api/route-rows.js';
import { labelledHttpPorts } from '../../../../../src/features/https/publishing/labelled-ports.js';
import { AssignmentLedger } from '../../../../../src/manager/dispatcher/publishing/assignments.js';
import { newHttpPorts } from '../../../../../src/manager/reconcile/networking/http-ports.js';
import { defaultsFields, newestDefaults } from '../../../../../src/model/defaults/versions.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { buildLabels } from '../../../../../src/model/feature-level.js';
import { httpTargetsOf } from '../../../../../src/model/service/http-backends.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const own = { 'shoal.http.host': 'web.test' };
const traefik = { 'traefik.http.routers.web.rule': 'Host(`web.test`)' };

/** The task's ports in a new cluster, and in an upgraded one. `image`: undefined on a node that does not report it. */
function portsOf(
  labels: Record<string, string>,
  image?: number[],
  { published = [] as number[], expose = [] as unknown[] } = {},
) {
  const Labels = { ...labels, ...convertExpose(expose, Object.keys(labels)) };
  const service = complete('Service', {
    Spec: { Name: 'web', Labels, EndpointSpec: { Ports: published.map((TargetPort) => ({ TargetPort })) } },
  });
  const Status = complete('TaskStatus', image ? { ImagePorts: { Ports: image } } : {});
  return ([newestDefaults, '0.3'] as const).map((defaults) => {
    const cluster = complete('Cluster', {
      FeatureLevel: 5,
      ...defaultsFields(defaults),
      Spec: { Labels: { 'shoal.http.labels': 'traefik' } },
    });
    return httpTargetsOf({ ...newHttpPorts(labelledHttpPorts(service, cluster)), Status }).join();
  });
}

describe('the port of a route that names none', () => {
  it("is with Shoal's labels 80, unless the cluster is new and only other ports are exposed", () => {
    assert.deepEqual(portsOf(own, [3000, 9000]), ['3000', '80']);
    for (const image of [[22, 80], [], undefined]) assert.deepEqual(portsOf(own, image), ['80', '80']);
    assert.deepEqual(portsOf(own, [80], { expose: ['53/udp', '8000-8010', 9000] }), ['8000', '80']);
  });

  it("is with Traefik's labels the lowest of all, but stays the published one in an upgraded cluster", () => {
    assert.deepEqual(portsOf(traefik, [22, 80]), ['22', '22']);
    assert.deepEqual(portsOf(traefik, [3000], { expose: ['2000/tcp'] }), ['2000', '2000']);
    assert.deepEqual(portsOf(traefik, [3000], { published: [8000] }), ['3000', '8000']);
    for (const image of [[], undefined]) assert.deepEqual(portsOf(traefik, image), ['', '']);
  });

  it('is not asked of a node that cannot read EXPOSE, and the route says so', () => {
    const world = new ReconcileHarness();
    world.addNode('old', { Description: { Engine: { Labels: buildLabels(4) } } });
    const cluster = world.store.cluster()!;
    const Spec = { ...cluster.Spec, Labels: { 'shoal.http.labels': 'traefik' } };
    world.commit([{ Action: 'update', Cluster: { ...cluster, Spec } }]);
    world.create('web', 1, { Labels: { ...traefik, 'traefik.enable': 'true' } });
    world.settle();
    const [sent] = new AssignmentLedger('old', () => false).full(world.store).Tasks!;
    assert.deepEqual(sent!.Http, { Ports: [] });
    assert.match(routeRows(world.store, 0)[0]!.Message, /not known before shoal 0\.4\.0/);
  });

  it('never replaces a port that a label names, and is not given to a service whose router leads elsewhere', () => {
    assert.deepEqual(portsOf({ ...own, 'shoal.http.port': '80' }, [3000], { expose: [70] }), ['80', '80']);
    assert.deepEqual(portsOf({ ...traefik, 'traefik.http.routers.web.service': 'nas@file' }, [3000]), ['', '']);
  });
});
