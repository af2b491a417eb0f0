import { shoalVersion } from '../../../src/model/version.js';
import { ApiFixture } from '../api-fixture.js';
import { addSampleCluster, sampleEngine, sampleUsage } from './sample-cluster.js';
import { SocketProxy } from './socket-proxy.js';

/** The dashboard of a cluster in memory, for a browser. */
export class SampleDashboard {
  readonly api = new ApiFixture();
  readonly proxy = new SocketProxy(this.api.socket);
  url = '';

  async start(): Promise<this> {
    const { backend } = this.api;
    Object.assign(backend, { version: shoalVersion() });
    backend.initCluster();
    addSampleCluster(backend);
    // Its nodes have engines, but no daemons that could serve an archive.
    const cluster = backend.view.cluster()!;
    const Spec = { ...cluster.Spec, Labels: { ...cluster.Spec?.Labels, 'shoal.log-archive': 'off' } };
    backend.commit({ Operations: [{ Action: 'update', Cluster: { ...cluster, Spec } }] });
    backend.usage = sampleUsage(backend);
    const others = [...backend.view.list('Node')].map(({ ID }) => ID);
    for (const node of ['', ...others]) (await this.api.addEngine(node)).handle = sampleEngine;
    await this.api.start();
    this.url = await this.proxy.start();
    return this;
  }

  async stop(): Promise<void> {
    await this.proxy.stop();
    await this.api.stop();
  }
}
