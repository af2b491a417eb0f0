import assert from 'node:assert/strict';
import type { CommandContext } from '../../../src/cli/base/context.js';
import type { RouteRow } from '../../../src/features/https/api/answers.js';
import { printAddresses } from '../../../src/features/stacks/cli/project/print-addresses.js';

describe('the last lines of shoal deploy', () => {
  const route = {
    ServiceName: 'web',
    Hosts: ['a.example.com'],
    Match: '',
    Schemes: ['https'],
    State: 'no-certificate',
  };
  const certificate = { Name: 'a.example.com', Issuer: 'acme', State: 'pending', NotAfter: '2030-04-01T00:00:00Z' };
  /** The server has a public address, and advertises a private one. */
  const print = async (
    resolved: string[] | undefined,
    certificates: object[],
    routes: object[] = [route],
    Description = {},
    services: object[] = [],
  ) => {
    const seen = { out: '', waited_ms: 0 };
    const responses: Record<string, object[]> = {
      '/nodes': [{ ID: 'n1', Description, Status: { State: 'ready', Addr: '10.0.0.1' } }],
      '/tasks': [{ ServiceID: 's1', NodeID: 'n1' }],
      '/services': services,
      '/shoal/certificates': certificates,
    };
    const context = {
      client: { get: async (path: string) => responses[path] ?? [] },
      out: { write: (text: string) => (seen.out += text) },
      err: { write() {} },
      clock: { monotonic: () => seen.waited_ms },
      sleep: async (delay_ms: number) => (seen.waited_ms += delay_ms),
      onInterrupt: () => () => {},
    } as unknown as CommandContext;
    const lookUp = async (name: string) => (name === 'server' ? ['2001:db8::1', '203.0.113.1'] : resolved);
    await printAddresses(context, 'shop', routes as RouteRow[], { waits: true, lookUp, server: 'server' });
    return seen;
  };

  it("name a missing DNS record with the server's public address, without waiting", async () => {
    const { out, waited_ms } = await print([], [certificate]);
    assert.match(out, /Missing DNS record: a.example.com A 203.0.113.1\n/);
    assert.equal(waited_ms, 0);
  });

  it('come after 30 seconds if an order takes longer, and claim nothing of a resolver that fails', async () => {
    assert.deepEqual(await print(undefined, [certificate]), {
      out: '\nweb: https://a.example.com (certificate pending)\n  Shoal keeps trying. To see the result: shoal certificate ls\n',
      waited_ms: 30_000,
    });
  });

  it('show one URL for a site behind a CDN, with a wildcard certificate and a route for its redirect', async () => {
    const wildcard = { ...certificate, Name: '*.example.com', State: 'valid' };
    const { out } = await print(['198.51.100.1'], [wildcard], [{ ...route, Schemes: ['http'] }, route]);
    assert.equal(out, '\nweb: https://a.example.com (certificate valid until 2030-04-01)\n');
  });

  it('say where a writable path of the project is on the server', async () => {
    const Mounts = [
      { Source: '/srv/shoal/shop/project/data', Target: '/data' },
      { Source: '/srv/shoal/shop/project/conf', Target: '/conf', ReadOnly: true },
    ];
    const Labels = { 'shoal.project.paths': '{"/data":"./data","/conf":"./conf"}' };
    const Spec = { Name: 'db', Labels, TaskTemplate: { ContainerSpec: { Mounts } } };
    const { out } = await print([], [], [], { Hostname: 'node1' }, [{ ID: 's1', Spec }]);
    assert.deepEqual(out.match(/.* keeps .*/g), ['db keeps ./data at /srv/shoal/shop/project/data on node1']);
  });

  it('name the firewall rule that a node lacks', async () => {
    const node = { Hostname: 'node1', Http: { Firewall: { Command: 'ufw allow 80,443/tcp' } } };
    const { out } = await print(['203.0.113.1'], [{ ...certificate, State: 'failed' }], [route], node);
    assert.match(out, /provider's firewall.*\nA firewall on node1 .*: ufw allow 80,443\/tcp\n$/s);
  });

  it('blame a published port 443 for a failed order, not a firewall', async () => {
    const Spec = { Name: 'web', EndpointSpec: { Ports: [{ PublishedPort: 443, TargetPort: 8000 }] } };
    const { out } = await print(['203.0.113.1'], [{ ...certificate, State: 'failed' }], [route], {}, [{ Spec }]);
    assert.match(out, /remove port 443 from "ports:".*shoal.http.port: "8000"\n$/);
    assert.doesNotMatch(out, /firewall/);
  });

  it('say why a route is refused', async () => {
    const { out } = await print(['203.0.113.1'], [], [{ ...route, State: 'refused', Message: 'no such secret' }]);
    assert.equal(out, '\nweb: https://a.example.com (not served)\n  no such secret\n');
  });
});
