import assert from 'node:assert/strict';
import { convertExpose } from '../../../../../src/compose/convert/expose.js';
import { labelledHttpPorts } from '../../../../../src/features/https/publishing/labelled-ports.js';
import { newHttpPorts } from '../../../../../src/manager/reconcile/networking/http-ports.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { httpTargetsOf } from '../../../../../src/model/service/http-backends.js';

const own = { 'shoal.http.host': 'web.test' };
const traefik = { 'traefik.http.routers.web.rule': 'Host(`web.test`)' };

/** The task's ports. `image`: undefined until its node has reported it. */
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
  const cluster = complete('Cluster', { Spec: { Labels: { 'shoal.http.labels': 'traefik' } } });
  return httpTargetsOf({ ...newHttpPorts(labelledHttpPorts(service, cluster)), Status }).join();
}

describe('the port of a route that names none', () => {
  it("is with Shoal's labels 80, unless only other ports are exposed", () => {
    assert.equal(portsOf(own, [3000, 9000]), '3000');
    for (const image of [[22, 80], [], undefined]) assert.equal(portsOf(own, image), '80');
    assert.equal(portsOf(own, [80], { expose: ['53/udp', '8000-8010', 9000] }), '8000');
  });

  it("is with Traefik's labels the lowest of all", () => {
    assert.equal(portsOf(traefik, [22, 80]), '22');
    assert.equal(portsOf(traefik, [3000], { expose: ['2000/tcp'] }), '2000');
    assert.equal(portsOf(traefik, [3000], { published: [8000] }), '3000');
    for (const image of [[], undefined]) assert.equal(portsOf(traefik, image), '');
  });

  it('never replaces a port that a label names, and is not given to a service whose router leads elsewhere', () => {
    assert.equal(portsOf({ ...own, 'shoal.http.port': '80' }, [3000], { expose: [70] }), '80');
    assert.equal(portsOf({ ...traefik, 'traefik.http.routers.web.service': 'nas@file' }, [3000]), '');
  });
});
