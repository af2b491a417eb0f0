import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import type { Client, RequestOptions } from '../../../src/cli/base/client/client.js';
import { DaemonError } from '../../../src/cli/base/errors.js';
import type { FormerPlan } from '../../../src/migrations/check/check-settings.js';
import {
  checkUpgrade,
  describeCheck,
  describeMigration,
  upgradeRefusal,
} from '../../../src/migrations/check/check-upgrade.js';
import { systemClock } from '../../../src/model/async/clock.js';

const clean = '-A DOCKER-USER -j RETURN\r\nrules=listed\r\nproxy=no\r\n';
const ownRule = '-A DOCKER-USER -p tcp -m tcp --dport 80 -j DROP';
const natNote = { Code: 'tunnel-source-unknown', Node: 'w1', Fix: 'Change the NAT.' };

/** A daemon on m1, in a cluster with w1. test/extended/upgrade-check.full.test.ts has the real one. */
class PlayedDaemon {
  version = '0.5.0';
  swarm = { ControlAvailable: true, LocalNodeState: 'active' };
  worker = { ID: 'w1-id', Name: 'w1', Version: '0.5.0', IsManager: false, IsDown: false };
  plan: FormerPlan | DaemonError = { Changes: [], Kept: [], Overridden: [] };
  /** What the script prints on this node, and on the worker. */
  outputs = { own: clean, worker: clean };
  jobState = 'complete';
  labels = {};
  gitSources: object[] = [];
  notes: object[] = [];
  readonly requests: string[] = [];
  #now_ms = 0;

  keep(Name: string, Service = ''): void {
    (this.plan as FormerPlan).Kept.push({ Name, Service, Reason: 'A reason.' });
  }

  #respond(method: string, path: string, { upload }: RequestOptions = {}): unknown {
    this.requests.push(`${method} ${path.replace(/-[0-9a-f]{8}$/, '')}`);
    upload?.destroy();
    if (path === '/shoal/settings/plan' && this.plan instanceof DaemonError) throw this.plan;
    const Nodes = [{ ...this.worker, ID: 'm1-id', Name: 'm1', Version: this.version, IsDown: false }, this.worker];
    const State = this.worker.IsDown ? 'unknown' : 'ok';
    return {
      '/version': { Components: [{ Name: 'Shoal', Version: this.version }] },
      '/swarm': { Spec: { Labels: this.labels } },
      '/info': { Swarm: this.swarm },
      '/shoal/upgrade': { NodeID: 'm1-id', Nodes },
      '/shoal/settings/plan': this.plan,
      '/shoal/http-routes': [],
      '/shoal/git': this.gitSources,
      '/shoal/doctor': { Notes: this.notes, Checks: Nodes.map(({ Name }) => ({ Name: 'tunnel', From: Name, State })) },
      '/nodes': Nodes.map(({ ID }) => ({ ID, Spec: { Availability: 'active' } })),
      '/services': [{ Spec: { Name: 'db' } }],
      '/tasks': [{ ID: 'task', NodeID: 'w1-id', Status: { State: this.jobState } }],
      '/tasks/task/logs': this.outputs.worker,
    }[path];
  }

  check() {
    const by = (method: string) => async (path: string, call?: RequestOptions) => this.#respond(method, path, call);
    const stream = async (path: string, call?: RequestOptions) =>
      Readable.from([Buffer.from(String(this.#respond('STREAM', path, call)))]);
    return checkUpgrade({
      client: { get: by('GET'), post: by('POST'), delete: by('DELETE'), stream } as unknown as Client,
      clock: { ...systemClock, monotonic: () => this.#now_ms },
      sleep: async (delay_ms) => {
        this.#now_ms += delay_ms;
      },
      runOnNode: async () => ({ stdout: this.outputs.own }),
    });
  }
}

describe('the check before an upgrade', () => {
  let daemon: PlayedDaemon;
  beforeEach(() => {
    daemon = new PlayedDaemon();
  });
  const obstacles = async () => (await daemon.check()).obstacles.join('\n');

  it('starts no job and no doctor in a cluster with the defaults of 0.5', async () => {
    assert.deepEqual(await daemon.check(), { running: '0.5.0', obstacles: [], changes: [] });
    assert.deepEqual(daemon.requests.slice(-2), ['POST /shoal/settings/plan', 'GET /shoal/http-routes']);
  });

  it('stops for a daemon or a node that is older than 0.5.0, also after the first manager', async () => {
    daemon.version = '0.4.0';
    assert.match(await obstacles(), /^This node runs 0\.4\.0.*Upgrade all nodes to 0\.5\.0 first/);
    daemon.version = '0.6.0';
    daemon.worker.Version = 'before 0.2.0';
    assert.match(await obstacles(), /^w1 runs before 0\.2\.0.*\n {2}\$ shoal node rm w1-id$/);
  });

  it('does not ask a later daemon for a plan', async () => {
    daemon.version = daemon.worker.Version = '0.10.0';
    daemon.keep('http-allow-lists');
    assert.equal(await obstacles(), '');
  });

  it('stops if the managers do not respond, or this one is locked', async () => {
    daemon.plan = new DaemonError(503, 'no leader');
    assert.equal(await obstacles(), 'The cluster could not be checked: no leader');
    daemon.swarm = { ControlAvailable: false, LocalNodeState: 'locked' };
    assert.match(await obstacles(), /\$ shoal swarm unlock$/);
  });

  it('stops for the old value of a flag that is gone, and only reports what a remaining flag no longer turns off', async () => {
    const chosen = (Name: string, Flag = Name) => ({ Name, Flag, Value: 'old', Latest: 'new', Effect: 'It is so' });
    const Overridden = [
      chosen('task-ports'),
      chosen('volume-on-loss'),
      chosen('backup-follows-move', 'volume-on-loss'),
    ];
    daemon.plan = { Changes: [], Kept: [], Overridden };
    const found = await daemon.check();
    assert.match(found.obstacles.join(), /^You have chosen --task-ports old.*\$ shoal swarm update --task-ports new$/s);
    assert.deepEqual(found.changes, ['backup-follows-move']);
  });

  it('leaves to the migration what that can keep, and ignores services that were removed', async () => {
    for (const name of ['http-default-port', 'http-internal-dns', 'volume-backup-timeout', 'on-listen-timeout'])
      daemon.keep(name, 'db');
    daemon.keep('http-proxy-subnet');
    daemon.keep('bind-mount-placement', 'removed');
    assert.equal(await obstacles(), '');
    daemon.keep('bind-mount-placement', 'db');
    assert.match(await obstacles(), /\n {2}db: A reason\.\n.*--confirm bind-mount-placement --yes$/s);
  });

  it('stops for a service that is exempt from the internal DNS that the owner has switched on', async () => {
    daemon.keep('http-internal-dns', 'db');
    daemon.labels = { 'shoal.http.internal-dns': 'on' };
    assert.match(await obstacles(), /\n {2}db: A reason\.\n.*--confirm http-internal-dns$/s);
  });

  describe('with old settings for the firewall, the proxy and the tunnel', () => {
    beforeEach(() => {
      for (const name of ['firewall-match', 'outbound-proxy', 'tunnel-sources']) daemon.keep(name);
    });

    it('passes without evidence, and removes its job and image', async () => {
      const found = await daemon.check();
      assert.match(describeCheck(found), /^The upgrade changes .*: firewall-match, tunnel-sources, outbound-proxy\n$/);
      assert.deepEqual(
        daemon.requests.filter((request) => request.startsWith('DELETE')),
        ['DELETE /services/shoal-upgrade-check', 'DELETE /images/shoal-upgrade-check'],
      );
    });

    it('names the node of each piece of evidence', async () => {
      daemon.outputs = { own: 'rules=listed\nproxy=yes\n', worker: `${ownRule}\r\n${clean}` };
      daemon.notes = [natNote];
      const text = await obstacles();
      for (const part of [`w1: ${ownRule}\n`, 'A proxy is set on m1.', 'w1 would be cut off'])
        assert.ok(text.includes(part), text);
    });

    for (const [cause, change] of Object.entries({
      'is down': () => Object.assign(daemon.worker, { IsDown: true }),
      'rejects the job': () => Object.assign(daemon, { jobState: 'rejected' }),
      'never starts the job': () => Object.assign(daemon, { jobState: 'pending' }),
      'lets the job read nothing': () => Object.assign(daemon.outputs, { worker: '' }),
    })) {
      it(`stops for a node that ${cause}`, async () => {
        change();
        const text = await obstacles();
        assert.match(text, /rules of w1 could not be read.*environment of w1 could not be read/s);
        assert.equal(text.includes('--confirm tunnel-sources'), daemon.worker.IsDown);
      });
    }
  });

  it("stops for a daemon's proxy if a git repository is its only use", async () => {
    daemon.plan = { Changes: [{ Name: 'outbound-proxy' }], Kept: [], Overridden: [] };
    daemon.outputs.own = 'rules=listed\nproxy=yes\n';
    assert.equal(await obstacles(), '');
    daemon.gitSources = [{}];
    assert.match(await obstacles(), /A proxy is set on m1/);
  });

  it('does not examine the settings again once another manager has migrated them', async () => {
    daemon.keep('bind-mount-placement', 'db');
    daemon.worker.IsManager = true;
    assert.notEqual(await obstacles(), '');
    daemon.worker.Version = '0.6.0';
    assert.equal(await obstacles(), '');
  });

  it('says to install the running version again only if its files have been replaced', () => {
    const found = { running: '0.5.0', obstacles: ['An obstacle.'], changes: [] };
    assert.match(upgradeRefusal(found, true, '').message, /Install 0\.5\.0 on this node again/);
    assert.doesNotMatch(upgradeRefusal(found, false, '').message, /Install/);
    assert.match(describeCheck(found), /^WARNING: .*--force: An obstacle\.\n$/);
  });
});

describe('the report after an upgrade', () => {
  const event = (Action: string, message: string) => ({ Action, Actor: { Attributes: { message } } });
  const report = (running: string, get: () => Promise<unknown>) =>
    describeMigration({ client: { get } as unknown as Client }, { running, obstacles: [], changes: [] });
  const migrated = async () => ({ Events: [event('migrate', 'One.\nTwo.'), event('update', 'Other.')] });

  it('lists the notes of the migration', async () => {
    assert.equal(await report('0.5.0', migrated), 'The upgrade has changed the cluster:\n- One.\n- Two.\n');
  });

  it('is empty without notes, on a worker, and for a daemon that was upgraded before', async () => {
    assert.equal(await report('0.5.0', async () => ({ Events: [] })), '');
    assert.equal(await report('0.5.0', () => Promise.reject(new Error('not a manager'))), '');
    assert.equal(await report('0.6.0', migrated), '');
  });
});
