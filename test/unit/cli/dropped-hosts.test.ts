import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import type { CommandContext } from '../../../src/cli/base/context.js';
import { confirmDroppedHosts } from '../../../src/features/stacks/cli/project/dropped-hosts.js';
import type { ServiceSpec } from '../../../src/model/api-types.js';

describe('shoal deploy with a changed hostname', () => {
  const records: Record<string, string[]> = {
    'old.test': ['198.51.100.1'],
    'same-cdn.test': ['198.51.100.1'],
    'node.test': ['203.0.113.1'],
    'parked.test': ['192.0.2.1'],
    'typo.test': [],
  };
  const site = (host: string, Name = 'web') => ({ Name, Labels: { 'shoal.http.host': host } });
  const deploy = (spec: ServiceSpec, { from = 'old.test', typed = '', prunes = false } = {}) => {
    const get = async (path: string) => [
      path === '/nodes' ? { Status: { State: 'ready', Addr: '203.0.113.1' } } : { Spec: site(from) },
    ];
    const input = Object.assign(new PassThrough().end(typed), { isTTY: typed !== '' });
    const context = { client: { host: 'unix:///shoal.sock', get }, input, err: { write() {} } };
    const change = { served: [from], specs: [spec], kept: prunes ? [spec.Name!] : undefined, isDryRun: false };
    return confirmDroppedHosts(context as unknown as CommandContext, 'shop', change, async (name) => records[name]);
  };
  const refusal = /would stop serving old.test/;

  it('refuses a name without a record, with a foreign address, or that the resolver fails on', async () => {
    for (const host of ['typo.test', 'parked.test', 'timeout.test']) await assert.rejects(deploy(site(host)), refusal);
    await assert.rejects(
      deploy({ Name: 'web', Labels: { 'traefik.http.routers.a.rule': 'Host(`typo.test`)' } }),
      refusal,
    );
  });

  it('accepts a name that leads to a node or where the old one does, and any in place of one without a record', async () => {
    for (const host of ['node.test', 'same-cdn.test']) await assert.doesNotReject(deploy(site(host)));
    await assert.doesNotReject(deploy(site('parked.test'), { from: 'typo.test' }));
  });

  it('accepts any name on a machine without DNS', () =>
    assert.doesNotReject(deploy(site('timeout.test'), { from: 'old-timeout.test' })));

  it('counts the hostname of a service that the file lacks only with --prune', async () => {
    await assert.doesNotReject(deploy(site('typo.test', 'app')));
    await assert.rejects(deploy(site('typo.test', 'app'), { prunes: true }), refusal);
  });

  it('refuses a label that is misspelled or on the container, but not its removal', async () => {
    for (const name of ['shaol.http.host', 'shoal.https.hosts', 'shoal_http_host'])
      await assert.rejects(
        deploy({ Name: 'web', Labels: { [name]: 'old.test' } }),
        new RegExp(`label ${name} of web is unknown`),
      );
    const ContainerSpec = { Labels: site('old.test').Labels };
    await assert.rejects(deploy({ Name: 'web', TaskTemplate: { ContainerSpec } }), /is not in deploy.labels/);
    await assert.rejects(
      deploy({ Name: 'web', Labels: { 'shaol.http.host': 'timeout.test' } }, { from: 'timeout.test' }),
      /is unknown/,
    );
    await assert.doesNotReject(deploy({ ...site('node.test'), TaskTemplate: { ContainerSpec } }));
    for (const name of ['homepage', 'x-shoal.http.host'])
      await assert.doesNotReject(deploy({ Name: 'web', Labels: { [name]: 'old.test' } }));
  });

  it('asks on a terminal even if the new name resolves, as any typo does under wildcard DNS, or if there is none', async () => {
    for (const spec of [site('node.test'), { Name: 'web' }]) {
      await assert.rejects(deploy(spec, { typed: '\n' }), /Nothing was changed/);
      await assert.doesNotReject(deploy(spec, { typed: 'y\n' }));
    }
  });

  it('asks on a terminal, where the default is no', async () => {
    await assert.doesNotReject(deploy(site('typo.test'), { typed: 'y\n' }));
    await assert.rejects(deploy(site('typo.test'), { typed: '\n' }), /Nothing was changed/);
  });
});
