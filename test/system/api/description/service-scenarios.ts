import { smallSpec } from '../../../helpers/api-fixture.js';
import { ProjectCluster } from '../../../helpers/deployments/project-cluster.js';
import { brokenImage, StackCluster } from '../../../helpers/deployments/stack-cluster.js';
import { GitCluster } from '../../../helpers/git/git-cluster.js';
import { buyCertificate } from '../../../helpers/https/bought-certificates.js';
import { RouteCluster } from '../../../helpers/https/route-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import { startUsageCluster } from '../../../helpers/usage-cluster.js';
import type { Scenarios } from './scenario.js';

export const serviceScenarios: Scenarios = {
  async 'status, events and usage'({ use }) {
    const cluster = await startUsageCluster();
    const call = use(cluster.api);
    await cluster.change(`service update --update-failure-action rollback --image ${brokenImage} db`);
    await cluster.clock.advance(180_000);
    await call('GET /shoal/status?singlePointsOfFailure=true');
    await call('GET /shoal/rollouts?service=db');
    await call('GET /shoal/rollouts?stack=shop');
    await call('GET /shoal/events');
    await call('GET /shoal/events?follow=true');
    await call('GET /shoal/services/web/replicas');
    await call('GET /shoal/services/web/usage');
    await call('GET /shoal/nodes/node2/usage');
    for (const path of ['usage', 'usage?by=node', 'usage?by=task&stream=true', 'live', 'live/load?node=second'])
      await cluster.during(call(`GET /shoal/${path}`));
  },

  async 'updates of services'({ use }) {
    const cluster = await startUsageCluster();
    const call = use(cluster.api);
    await call('POST /shoal/image-updates/check', { Services: ['db'] });
    await cluster.change('service update --canary-replicas 1 --canary-promote manual --image app:2 web');
    for (const action of ['pause', 'resume', 'promote']) {
      const request = `POST /shoal/services/web/${action}?version=${cluster.store.byName('Service', 'web')!.Version!.Index}`;
      await call(`${request}&dryRun=true`);
      await call(request);
    }
    await call('POST /shoal/services/web/pause?version=1', undefined, { status: 500 });
    await call(`POST /shoal/tasks/${[...cluster.store.list('Task')][0]!.ID}/stop`);
  },

  async 'the trash'({ use }) {
    const cluster = await new StackCluster(1).start();
    const call = use(cluster.api);
    for (const Name of ['a', 'b', 'c']) {
      await cluster.api.call('POST', '/secrets/create', { Name, Data: 'eA==' });
      await cluster.api.call('DELETE', `/secrets/${Name}`);
    }
    await call('GET /shoal/trash');
    await call('POST /shoal/trash/a/restore');
    await call('DELETE /shoal/trash/b');
    await call('DELETE /shoal/trash');
  },

  async git({ connect, defer }) {
    const cluster = await new GitCluster(1).start();
    defer(() => cluster.stop());
    const call = connect({ socketPath: cluster.host.replace('unix://', '') });
    cluster.tree.commit({ 'compose.yaml': 'services: {web: {image: app}}' });
    await call('POST /shoal/stacks/shop/git', { Location: cluster.url, IsWatched: true });
    await cluster.rest();
    for (const path of ['git', 'stacks/shop/git', 'stacks/shop/git/log?run=1&offset=0'])
      await call(`GET /shoal/${path}`);
    for (const action of ['pause', 'resume']) await call(`POST /shoal/stacks/shop/git/${action}`);
    await call('DELETE /shoal/stacks/shop/git');
  },

  async stacks({ use }) {
    const cluster = await new StackCluster(1).start();
    const call = use(cluster.api);
    const Services = [{ Spec: smallSpec('shop_web', { Labels: stackLabels('shop') }) }];
    await call('POST /shoal/stacks/shop/deploy?dryRun=true', { Services });
    await call('POST /shoal/stacks/shop/deploy', { Services });
    await call('POST /shoal/stacks/shop/compose', {
      Compose: 'services: {web: {image: "app:$TAG"}}',
      Variables: 'TAG=2',
    });
    cluster.settle();
    await call('POST /shoal/stacks/shop/rollback', { To: 1 });
    await call('GET /shoal/rollouts?stack=shop&deployment=1');
    await call('POST /shoal/stacks/shop/accept');
    await call('GET /shoal/builders?platforms=linux/amd64&constraints=[]');
    await call('GET /shoal/stacks/shop/compose');
    await call('GET /shoal/stacks/shop/history');
    await call('GET /shoal/stacks/shop/history/diff?from=1&to=2');
    await call('POST /shoal/stacks/site/compose', {
      Compose: 'services: {web: {image: app, deploy: {labels: {shoal.http.host: site.test}}}}',
    });
    for (const action of ['stop', 'start', 'restart', 'maintenance/on', 'maintenance/off'])
      await call(`POST /shoal/stacks/site/${action}`, { Page: '<p>Back soon', RetryAfterSeconds: 600 });
    await call('GET /shoal/stacks/shop/takeover');
    await call('DELETE /shoal/stacks/shop/takeover');
    await call('GET /shoal/import/survey');
    const Labels = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'web' };
    const web = {
      Id: 'web',
      State: 'running',
      Labels,
      Mounts: [{ Type: 'bind', Source: '/srv', Destination: '/data' }],
    };
    cluster.engine.handle = ({ url = '' }, response) =>
      void response.end(
        JSON.stringify(url.includes('/web/') ? { HostConfig: {} } : url.includes('containers') ? [web] : []),
      );
    for (const node of ['second', 'third']) cluster.api.backend.engines.delete(node); // they share this engine
    await call('POST /shoal/stacks/shop/takeover/mounts', { Services, Takeover: { Projects: ['shop'] } });
  },

  async 'project files'({ connect, defer }) {
    const cluster = await new ProjectCluster().start();
    defer(() => cluster.stop());
    const call = connect({ socketPath: cluster.host.replace('unix://', '') });
    const Mounts = [{ Service: 'shop_web', Target: '/data', Source: '/shop/data', Path: './data' }];
    await call('POST /shoal/stacks/shop/project', { Checkout: { Directory: '/shop' }, Mounts });
    await call(`POST /shoal/stacks/shop/files?uploads=${'a'.repeat(64)}`);
  },

  async 'HTTP routes and certificates'({ use }) {
    const cluster = await new RouteCluster().start();
    const call = use(cluster);
    await call('GET /shoal/certificate-authority', undefined, { status: 404 });
    await cluster.route('web', 'shop.test');
    await cluster.route('public', 'shop.example.com');
    cluster.lead();
    const { leafPEM, keyPEM } = await buyCertificate(['shop.example.com']);
    await call('POST /shoal/certificates/import', { ChainPEM: leafPEM, KeyPEM: keyPEM });
    await call('POST /shoal/certificates/shop.test/renew');
    await call('POST /shoal/certificate-authority/rotate');
    await call('GET /shoal/certificate-authority');
    await call('GET /shoal/certificates');
    await call('GET /shoal/http-routes');
    await call('GET /shoal/http-routes/logs');
  },
};
