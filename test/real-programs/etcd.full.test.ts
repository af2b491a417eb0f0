import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster } from '../helpers/lab.js';
import { lookUp } from '../helpers/network/name-server.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { locateTask, runInTask } from '../helpers/task-shell.js';

/** A member is healthy only with a majority, and while there is no file /data/held. */
const stack = `
services:
  etcd:
    image: etcd:3
    hostname: "etcd-{{.Task.Slot}}"
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
    volumes: [data:/data]
    healthcheck:
      test: test ! -e /data/held && wget -qO- http://127.0.0.1:2379/health
      interval: 1s
      retries: 30
      start_period: 3m
    deploy:
      replicas: 3
      placement: {max_replicas_per_node: 1}
      restart_policy: {delay: 100ms}
  client:
    image: etcd:3
    command: sleep 3600
    stop_signal: SIGKILL
    deploy: {mode: global}
volumes:
  data:
`;

describe('an etcd of three with a health check and host names by slot', function () {
  this.timeout(240_000);
  const lab = useSharedLab();
  const manager = () => lab().hosts[0] as Host;

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'etcd:3')]);
    await nodesReady(manager(), 3);
    const folder = mkdtempSync(join(tmpdir(), 'shoal-etcd-'));
    try {
      writeFileSync(join(folder, 'stack.yml'), stack);
      await dockerOutput(manager(), 'stack', 'deploy', '--resolve-image=never', '-c', join(folder, 'stack.yml'), 'kv');
    } finally {
      rmSync(folder, { recursive: true });
    }
    await converged(manager(), 'kv_client', 3);
  });

  const etcdctl = async (endpoint: string, command: string) => {
    const [client] = await runningOf(manager(), 'kv_client');
    return runInTask(lab(), client!, `/usr/local/bin/etcdctl --endpoints ${endpoint}:2379 ${command}`);
  };

  it('finds its members before any is healthy, and serves clients by the name of the service', async () => {
    await converged(manager(), 'kv_etcd', 3);
    await eventually(async () => ((await etcdctl('etcd', 'put colour blue')) === 'OK' ? undefined : 'no write'));
    assert.equal((await etcdctl('etcd', 'member list')).match(/started, etcd-\d/g)?.length, 3);
  });

  it('takes a restarted member back before it is healthy, while clients get the healthy ones alone', async () => {
    const [restarted, ...others] = await runningOf(manager(), 'kv_etcd');
    const { host } = await locateTask(lab(), restarted!);
    await runInTask(lab(), restarted!, 'touch /data/held');
    await dockerOutput(host, 'kill', restarted!.Status.ContainerStatus!.ContainerID);
    const name = `etcd-${restarted!.Slot}`;
    await eventually(async () => {
      const output = await runInTask(lab(), others[0]!, `/usr/local/bin/etcdctl --endpoints ${name}:2379 get colour`);
      return output === 'colour\nblue' ? undefined : output;
    });

    const client = (await runningOf(manager(), 'kv_client')).find(({ NodeID }) => NodeID !== restarted!.NodeID)!;
    const { host: clientHost } = await locateTask(lab(), client);
    const addressesOf = (one: string) => lookUp(clientHost, client.Status.ContainerStatus!.ContainerID, one);
    const healthy = others.map(({ NetworksAttachments }) => NetworksAttachments![0]!.Addresses[0]!.split('/')[0]);
    await eventually(async () => ((await addressesOf(name)).length === 0 ? undefined : `${name} has an address`));
    assert.deepEqual((await addressesOf('tasks.etcd')).sort(), healthy.sort());
    const ask = `wget -qO- http://etcd:2379/metrics | grep '^etcd_server_id'`;
    const answering = await runInTask(lab(), client, `for i in 1 2 3 4 5 6; do ${ask}; done | sort -u`);
    assert.equal(answering.split('\n').length, 2, answering);

    const starting = (await tasksOf(manager(), 'kv_etcd')).find(({ Status }) => Status.State === 'starting');
    await runInTask(lab(), starting!, 'rm /data/held');
    await eventually(async () => ((await addressesOf('tasks.etcd')).length === 3 ? undefined : 'not three'));
  });
});
