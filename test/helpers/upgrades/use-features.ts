import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import { daemonVersion } from '../../../src/lab/http.js';
import type { Lab } from '../../../src/lab/lab.js';
import { composeLabels } from '../../../src/model/service/compose-labels.js';
import type { Cluster, Service } from '../../../src/model/types.js';
import { eventually } from '../eventually.js';
import { api, docker, dockerOutput } from '../lab.js';
import { tokenClient } from '../real-programs/remote-clients.js';
import type { useRegistry } from '../registry.js';
import { converged, nodesOf } from '../service.js';
import { changeNode } from './change-node.js';

// The commands that fill the fixture of a release: see record-stored-state.ts.

export interface Recording {
  lab: Lab;
  manager: Host;
  installation: string;
  registry: ReturnType<typeof useRegistry>;
  /** Runs the release's own client. */
  shoal(line: string, ...more: string[]): Promise<string>;
  /** Writes a temporary file, and returns its path. */
  file(name: string, content: string): string;
}

/** The lab's client, which runs the registry and the webhook server. */
export const client = '10.99.0.100';

const stack = `services:
  site:
    image: ${client}:5000/site:1.0.0
    environment: { DATABASE_HOST: db }
    deploy:
      labels:
        shoal.http.host: shop.internal
        shoal.http.port: "80"
        shoal.image.follow: patch
        shoal.image.action: report
  db:
    image: shoal/web:1
    volumes: ["data:/etc"] # filled from the image
    deploy:
      labels:
        shoal.at-most-one: "true"
        shoal.at-most-one.lease: 1m
        shoal.volume.copies: "1"
        shoal.volume.backup: 0 3 * * *
        shoal.volume.backup.repository: \${REPOSITORY}
        shoal.volume.backup.password: password
        shoal.volume.backup.keep: daily=7,weekly=4
volumes:
  data: {}
`;

const diary = (more = '') => `services:
  app:
    image: shoal/web:1
    networks: [back]
    volumes: ["./diary.db:/diary.db", "./photos:/photos"]
    deploy:
      labels:
        shoal.volume.backup.direct: /photos
        shoal.volume.backup.exclude: /photos/thumbnails
  ${more}
networks: { back: { external: true } }
x-shoal: { data: [./diary.db] }
`;

export async function useFeatures(level: number, recording: Recording): Promise<void> {
  await useLevel2(recording);
  await useLevel3(recording);
  await useLevel4(recording);
  await useLevel5(recording);
  // Flags that later releases do not have.
  if (level === 6) await recording.shoal('swarm update --rollback-target previous --task-ports closed');
  await useLevel6(level, recording);
  await useLevel6Data(recording);
  await useLevel6Backups(recording);
  await useLevel6Releases(recording);
}

async function post(manager: Host, path: string, request: object): Promise<void> {
  const { status, body } = await api(manager, 'POST', path, request);
  assert.ok(status < 300, `POST ${path}: ${JSON.stringify(body)}`);
}

async function useLevel2({ manager, shoal, file }: Recording): Promise<void> {
  await changeNode(manager, manager, 'update', '--label-add', 'disk=ssd');
  await shoal('network create -d overlay back');
  await shoal('network create -d overlay --ipv6 six');
  await shoal('secret create password', file('password', 'hunter2'));
  await shoal('config create site', file('site', 'worker_processes 1;\n'));
  await shoal(
    'service create -d --name web --replicas 2 -p 8080:80 --network back --secret password --config site -e A=1 -e B=2 --label shoal.lb.sticky=ip shoal/web:1',
  );
  await shoal('service create -d --name each --mode global shoal/web:1');
  await shoal('service create -d --name job --mode replicated-job shoal/web:1 true');
  await converged(manager, 'web', 2);
}

async function useLevel3({ manager, shoal }: Recording): Promise<void> {
  // Fields of this level that no flag sets.
  const { Spec, Version } = (await api<Service>(manager, 'GET', '/services/web')).body;
  const Resources = { Limits: { MemoryBytes: 64 * 2 ** 20 }, SwapBytes: 32 * 2 ** 20, MemorySwappiness: 30 };
  await post(manager, `/services/web/update?version=${Version!.Index}`, {
    ...Spec,
    TaskTemplate: { ...Spec!.TaskTemplate, Resources },
  });
  await shoal('token create --role operate --stack shop* --expires 30d ci');
  await shoal('service create -d --name report --schedule', '0 4 * * *', 'shoal/web:1', 'true');
  await shoal('service create -d --name files --mount source=uploads,target=/etc shoal/web:1');
  await converged(manager, 'files', 1);
  // The location of a volume is stored once its last task is gone.
  await shoal('service create -d --name former --mount source=archive,target=/etc shoal/web:1');
  await converged(manager, 'former', 1);
  await shoal('service rm former');
}

async function useLevel4({ manager, registry, shoal, file }: Recording): Promise<void> {
  await shoal(`notify add pager --format webhook --url http://${client}:9000/shoal`);
  await shoal('network create -d macvlan --scope swarm --config-from office lan');
  // What `shoal upgrade --all` sends after a failure. The command itself needs packages and systemd.
  const { ID: NodeID } = (await nodesOf(manager)).find(({ ManagerStatus }) => ManagerStatus)!;
  const failure = { State: 'failed', Cause: 'no space left on device', NodeID, NodesDone: 0, Nodes: 2 };
  await post(manager, '/shoal/upgrade/runs/first', { ToVersion: await daemonVersion(manager.apiSocket), ...failure });

  await registry.publish('site', '1.0.0');
  await registry.publish('site', '1.0.1', 'ENV PATCH=1');
  await shoal('stack deploy -d --with-registry-auth -c', file('stack.yaml', stack), 'shop');
  await converged(manager, 'shop_site', 1);
  await converged(manager, 'shop_db', 1);
  await shoal('volume move uploads');
  await shoal('volume backup shop_data');
  await shoal('service outdated');
  await shoal('notify test pager');
}

async function useLevel5({ manager, shoal, file }: Recording): Promise<void> {
  // Some settings differ from the defaults, some repeat them, and the rest stay unset.
  await shoal('swarm update --connection-hold 45s --log-rotation off --volume-on-loss wait');
  await shoal('swarm update --mass-silence-period 5m --http-orders-per-token 7');
  await shoal(
    'swarm update --backup-keep daily=7 --backup-check @monthly --backup-verify @weekly --volume-backup-timeout 2h',
  );
  await shoal('notify update --deployments --image-updates pager');
  await shoal(
    'service create -d --name crash --restart-max-attempts 1 --restart-delay 1s shoal/web:1 sh -c',
    'echo no database; exit 3',
  );
  await shoal(
    'service create -d --name blog --http-host blog.internal --http-compress --http-rate-limit 10/s --listen-timeout 1m shoal/web:1',
  );
  await converged(manager, 'blog', 1);
  const changed = file('stack.yaml', stack.replace('DATABASE_HOST: db', 'DATABASE_HOST: shop_db'));
  await shoal('stack deploy --with-registry-auth -c', changed, '-m', 'Use the full name', 'shop');
  await shoal('volume backup notes');
  await shoal('volume verify --command true notes');
  await shoal('volume check');
  await shoal('exec -T notes true');
  await shoal('run -T blog true');
}

/** A takeover, a project with data and two versions of an upload, a new backup password, a stack from git, a stopped stack, and a mistyped mount. */
async function useLevel6(level: number, { manager, shoal, file }: Recording): Promise<void> {
  const labels = [`--label=${composeLabels.project}=wiki`, `--label=${composeLabels.service}=web`];
  const { code, stderr } = await docker(
    manager,
    'engine',
    'run',
    '-d',
    '--name=wiki-web-1',
    '--network=none',
    ...labels,
    'shoal/web:1',
  );
  assert.equal(code, 0, stderr);
  const wiki = (volumes: string) =>
    file(
      'wiki.yaml',
      `services: {web: {image: "shoal/web:1", networks: [back], volumes: [${volumes}]}}\nnetworks: {back: {external: true}}`,
    );
  await shoal('stack deploy --takeover -c', wiki(''), 'wiki');
  for (const version of ['1', '2']) {
    file('wiki.conf', version);
    await shoal('stack deploy -c', wiki('"./data:/data", "./wiki.conf:/wiki.conf:ro"'), 'wiki');
  }
  await shoal('volume rotate-password backup-password', file('new-password', 'for-restic-too'));
  // Nothing listens there, so the run is retried, and logs its attempts.
  await shoal(
    `stack deploy -d --git https://${client}:9443/blog.git --watch --env-file ${file('blog.env', 'A=1')} blog`,
  );
  await shoal('token create --role operate --stack forum --allow-builds builder');
  const forum = 'services: {web: {image: "shoal/web:1", volumes: ["posts:/posts"]}}\nvolumes: {posts: {}}';
  await shoal('stack deploy -c', file('forum.yaml', forum), 'forum');
  // Only 0.5.0 stores a loss, for a client that cannot accept it.
  const mistyped = ['--mount-rm=/posts', '--mount-add=source=forum_posts,target=/post'];
  if (level === 6) await dockerOutput(manager, 'service', 'update', '--quiet', ...mistyped, 'forum_web');
  await shoal('stack stop --retry-after 30m --page', file('maintenance.html', '<p>Back soon</p>'), 'forum');
}

/** Changes by a stack's token, a SQLite file, a direct backup, a moved project directory, and the anonymous volume of a removed service. */
async function useLevel6Data({ lab, installation, shoal, file }: Recording): Promise<void> {
  const token = (await shoal('token create --role operate --stack diary writer')).trim();
  const client = tokenClient(lab, file('ca.pem', await shoal('swarm ca')), token, join(installation, 'bin/shoal'));
  const asToken = (line: string) => client(...line.split(' '));
  await shoal('stack deploy -c', file('diary.yaml', diary()), 'diary');
  await shoal('exec -T diary_app sh -c', `printf 'SQLite format 3\\0' > /diary.db; touch /photos/first`);
  // On that network, the name "web" is taken.
  const withWeb = diary('web: { image: "shoal/web:1", networks: [back] }');
  await asToken(`stack deploy -c ${file('diary.yaml', withWeb)} diary`);
  await asToken('service update --env-add A=1 diary_app');
  await shoal('volume move /srv/shoal/diary/project/photos');
  await asToken('volume backup /srv/shoal/diary/project/photos');
  await asToken('volume backup --command date /srv/shoal/diary/project/photos');

  await shoal('service create --name draft --mount target=/drafts shoal/web:1');
  await shoal('exec -T draft touch /drafts/first');
  await shoal('service rm --accept-data-loss draft');
}

/** Listings of snapshots and files, restores in place and under another name, changed secrets, and a backup with images. */
async function useLevel6Backups({ manager, shoal, file }: Recording): Promise<void> {
  await shoal('exec -T notes sh -c', 'echo changed >> /etc/passwd');
  await shoal('volume restore --force --path /passwd notes');
  await shoal('volume backups notes');
  await shoal('volume backups /srv/shoal/diary/project/photos');
  await shoal('volume files notes');
  await post(manager, '/shoal/volumes/notes/snapshot-files', { Path: '/', Offset: 1 });
  await shoal('volume restore --as notes-restored notes');
  await shoal('swarm backup');
  await shoal('secret create same-password', file('same-password', 'hunter2'));
  await shoal('service update -d --volume-backup-password same-password shop_db');
}

const ledger = (version: number) => `services:
  migrate:
    image: shoal/web:${version}
    command: ["true"]
    networks: [back]
    deploy: { mode: replicated-job }
  app:
    image: shoal/web:${version}
    networks: [back]
    depends_on: { migrate: { condition: service_completed_successfully } }
networks: { back: { external: true } }
`;

const mail = (version: number) => `services:
  web: { image: "shoal/web:${version}", networks: [back] }
  relay:
    image: shoal/web:1
    networks: [back]
    deploy: { placement: { constraints: [node.labels.relay==true] } }
networks: { back: { external: true } }
`;

/** An outdated job, a service that was broken before a deployment, a paused update, and encryption between nodes. */
async function useLevel6Releases({ manager, shoal, file }: Recording): Promise<void> {
  for (const version of [1, 2, 1]) await shoal('stack deploy -c', file('ledger.yaml', ledger(version)), 'ledger');
  await shoal('stack deploy -d -c', file('mail.yaml', mail(1)), 'mail');
  await converged(manager, 'mail_web', 1);
  await shoal('service create --name deaf -p 8090:80 --listen-timeout 5s --mount source=deaf,target=/data shoal/web:1');
  await assert.rejects(shoal('service update --image shoal/web:2 --args', 'sleep 999', 'deaf'));
  await shoal('stack deploy -c', file('mail.yaml', mail(2)), 'mail');

  await shoal('swarm update --node-encryption on');
  await eventually(async () =>
    (await api<Cluster>(manager, 'GET', '/swarm')).body.NodeEncryption ? undefined : 'no encryption',
  );
  await shoal('swarm update --node-encryption auto');
}
