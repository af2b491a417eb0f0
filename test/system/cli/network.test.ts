import assert from 'node:assert/strict';
import { groupBySubnet } from '../../../src/cli/network/ipam.js';
import { convertNetworks, type NetworkRequest } from '../../../src/compose/convert/networks.js';
import type { Project } from '../../../src/compose/project.js';
import type { ComposeNetwork } from '../../../src/compose/schema.js';
import { cli } from '../../helpers/cli.js';
import { startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('network create', () => {
  it('assigns ranges, gateways and auxiliary addresses to the subnets that contain them', () => {
    assert.deepEqual(
      groupBySubnet(
        ['10.1.0.0/16', '10.2.0.0/16'],
        ['10.2.4.0/24'],
        ['10.1.0.9', '10.2.0.1'],
        [
          ['router', '10.1.0.2'],
          ['printer', '10.1.0.3'],
        ],
      ),
      [
        { Subnet: '10.1.0.0/16', Gateway: '10.1.0.9', AuxiliaryAddresses: { router: '10.1.0.2', printer: '10.1.0.3' } },
        { Subnet: '10.2.0.0/16', IPRange: '10.2.4.0/24', Gateway: '10.2.0.1' },
      ],
    );
    assert.deepEqual(groupBySubnet([], [], [], []), []);
    assert.deepEqual(
      groupBySubnet(['10.1.0.0/16', 'fd00:7::/64'], ['fd00:7::100/120'], ['FD00:7:0::9'], [['router', 'fd00:7::2']]),
      [
        { Subnet: '10.1.0.0/16' },
        {
          Subnet: 'fd00:7::/64',
          IPRange: 'fd00:7::100/120',
          Gateway: 'FD00:7:0::9',
          AuxiliaryAddresses: { router: 'fd00:7::2' },
        },
      ],
    );
  });

  it('rejects addresses outside of all subnets and duplicate ones with Docker’s messages', () => {
    const subnet = ['10.1.0.0/16'];
    assert.throws(() => groupBySubnet([], ['10.1.0.0/24'], [], []), /every ip-range or gateway must have/);
    assert.throws(() => groupBySubnet(subnet, ['10.9.0.0/24'], [], []), /no matching subnet for range 10.9.0.0\/24/);
    assert.throws(() => groupBySubnet(subnet, [], ['10.9.0.1'], []), /no matching subnet for gateway 10.9.0.1/);
    assert.throws(() => groupBySubnet(subnet, [], [], [['a', 'x']]), /no matching subnet for aux-address x/);
    assert.throws(
      () => groupBySubnet([...subnet, '10.2.0.0/16'], ['10.1.0.0/24', '10.1.1.0/24'], [], []),
      /cannot configure multiple ranges/,
    );
  });
});

describe('the networks of a stack', () => {
  it('enable IPv4 and IPv6 as the compose file says', () => {
    const of = (network: ComposeNetwork) => {
      const services = new Map([['web', { image: 'web', networks: new Map([['six', undefined]]) }]]);
      const project = { services, networks: new Map([['six', network]]) } as unknown as Project;
      const [{ EnableIPv4, EnableIPv6, IPAM } = {} as NetworkRequest] = convertNetworks('shop', project).own;
      return { EnableIPv4, EnableIPv6, subnets: IPAM?.Config?.map(({ Subnet }) => Subnet) };
    };
    const config = [{ subnet: '10.1.0.0/24' }, { subnet: 'fd00:7::/64' }];
    assert.deepEqual(of({ enable_ipv6: true, ipam: { config } }), {
      EnableIPv4: undefined,
      EnableIPv6: true,
      subnets: ['10.1.0.0/24', 'fd00:7::/64'],
    });
    assert.equal(of({ enable_ipv4: false }).EnableIPv4, false); // which the daemon refuses, with its reason
    assert.equal(of({}).EnableIPv6, undefined);
  });
});

describe('network verify', () => {
  it('names unreachable nodes, which are no difference', async () => {
    const Unreachable = [{ NodeID: 'n2', Addr: '192.0.2.2' }];
    const answer = { Revision: 42, Differences: [], Delays: { Count: 0, Median: 0, Max: 0 }, Unreachable };
    const daemon = await startFakeDaemon({ 'GET /shoal/networks/verify': answer });
    try {
      assert.deepEqual(await cli(daemon, ['network', 'verify']), {
        code: 0,
        out: 'Node n2 (192.0.2.2) is unreachable from here; its tasks are avoided\nKernel state matches (revision 42)\n',
        err: '',
      });
    } finally {
      await daemon.close();
    }
  });

  it('reports a matching kernel state, or prints the differences and fails', async () => {
    const answer = { Revision: 42, Differences: [] as string[], Delays: { Count: 0, Median: 0, Max: 0 } };
    const daemon = await startFakeDaemon({ 'GET /shoal/networks/verify': answer });
    try {
      assert.deepEqual(await cli(daemon, ['network', 'verify']), {
        code: 0,
        out: 'Kernel state matches (revision 42)\n',
        err: '',
      });
      answer.Delays = { Count: 9, Median: 12, Max: 60 };
      assert.match(
        (await cli(daemon, ['network', 'verify'])).out,
        /^Last 9 changes applied within 12 ms \(median; maximum 60 ms\)\n/,
      );
      answer.Delays.Count = 0;
      answer.Differences = ['table ip shoal is missing'];
      const { code, out, err } = await cli(daemon, ['network', 'verify']);
      assert.deepEqual([code, out], [1, 'table ip shoal is missing\n']);
      assert.match(err, /kernel state does not match \(revision 42\)/);
    } finally {
      await daemon.close();
    }
  });
});
