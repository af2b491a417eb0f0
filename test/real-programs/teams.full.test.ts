import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { formCluster, useTestLab } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { type RemoteClient, tokenListenerFlags, useRemoteClients } from '../helpers/real-programs/remote-clients.js';
import { converged, nodesReady } from '../helpers/service.js';

const bankFile = `
services:
  db: { build: ., volumes: ['data:/data'], stop_grace_period: 1s }
volumes: { data: {} }
`;
const shopFile = (source: string, others = '') => `
services:
  web:
    ${source}
    secrets: [key]
    configs: [settings]
    networks: [bank_default]
    volumes: ['library:/library:ro']
    stop_grace_period: 1s
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s } }
  ${others}
secrets: { key: { external: true } }
configs: { settings: { external: true } }
networks: { bank_default: { external: true } }
volumes: { data: {}, library: { external: true } }
`;
const database = "db: { image: 'shoal/web:1', volumes: ['data:/data', './files:/files'], stop_grace_period: 1s }";

describe("a team with only its stack's token, on a real engine", function () {
  this.timeout(300_000);
  const servers = useBackupServers(() => lab());
  const lab = useTestLab(1, { daemonFlags: tokenListenerFlags });
  const remote = useRemoteClients(lab);
  const host = () => lab().hosts[0]!;
  const deploy = 'shoal stack deploy --detach=false --resolve-image never -c compose.yml';
  const docker = 'docker --config . -H $SHOAL_HOST --tlscacert $DOCKER_CERT_PATH/ca.pem';
  let team: RemoteClient;

  const write = (name: string, content: string | Buffer) => writeFileSync(servers.at(`project/${name}`), content);
  const writeDockerfile = (step: string) => write('Dockerfile', `FROM shoal/web:1\n${step}\n`);
  const giveDockerTokenOf = ({ env }: RemoteClient) =>
    write('config.json', JSON.stringify({ HttpHeaders: { Authorization: `Bearer ${env.SHOAL_TOKEN}` } }));
  async function run(script: string, client = team, expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await client.sh(`set -e; cd ${servers.at('project')}; ${script}`);
    assert.equal(code, expectedCode, `${script}\n${stdout}${stderr}`);
    return code === 0 ? stdout : stdout + stderr;
  }
  const refusal = (script: string, client = team) => run(script, client, 1);

  before(async () => {
    const [s3] = await Promise.all([servers.s3(), formCluster(lab(), 1), loadImage([host()], 'restic/restic:0.18.1')]);
    await nodesReady(host(), 1);
    mkdirSync(servers.at('project'));
    writeFileSync(servers.at('keys'), s3.credentials);
    writeDockerfile('RUN echo bank >/release');
    write('compose.yml', bankFile);
    await run(
      `echo known-to-the-admin | shoal secret create password -; shoal secret create keys ../keys
      shoal swarm update --backup manual --backup-repository ${s3.location} --backup-password password --backup-credentials keys
      echo secret | shoal secret create key -; echo config | shoal config create settings -
      docker -H $SHOAL_HOST volume create library
      ${deploy} bank; shoal volume backup bank_data`,
      remote.socket(),
    );
    write('compose.yml', shopFile('image: shoal/web:1'));
    await run(`${deploy} shop`, remote.socket());
    team = await remote.token('team', '--role', 'operate', '--stack', 'shop', '--allow-builds');
    giveDockerTokenOf(team);
  });

  it("deploys, rolls back and scales with Docker's client", async () => {
    write('compose.yml', shopFile('image: shoal/web:1\n    environment: [CLIENT=docker]'));
    await run(`${docker} stack deploy --resolve-image never -c compose.yml shop`);
    await run(`${docker} service rollback -d shop_web; ${docker} service scale -d shop_web=2`);
    await converged(host(), 'shop_web', 2);
  });

  it('builds, rolls back, scales and runs a one-off task', async () => {
    write('compose.yml', shopFile('build: .', database));
    for (const release of [0, 1]) {
      writeDockerfile(`RUN echo ${release} >/release`);
      await run(`${deploy} shop`);
      assert.equal(await run('shoal exec shop_web cat /release'), `${release}\n`);
    }
    await run('shoal stack rollback --detach=false shop; shoal service scale -d shop_web=2');
    assert.equal(await run('shoal run shop_web cat /release /run/secrets/key /settings'), '0\nsecret\nconfig\n');
  });

  it('backs up, lists, verifies and restores its volume and its project directory', async () => {
    const store = (text: string) => run(`shoal exec shop_db sh -c 'echo ${text} | tee /data/a /files/a'`);
    await store('saved');
    await run('shoal volume backup shop_db');
    await store('broken');
    const listed = await run('shoal volume backups; shoal secret ls');
    assert.match(listed, /shop_data/);
    assert.doesNotMatch(listed, /bank|password|keys/);
    assert.match(await refusal('shoal volume restore --as shop_copy bank_data'), /no snapshot/);
    assert.match(await run("shoal volume verify --command 'cat /data/a' shop_db"), /^saved$/m);
    await run('shoal volume restore --force shop_db');
    await converged(host(), 'shop_db', 1);
    assert.equal(await run('shoal exec shop_db cat /data/a /files/a'), 'saved\nsaved\n');
  });

  it("can read another stack's image in a build, as the admin is told", async () => {
    const told = await run('shoal token create --role operate --stack shop --allow-builds told 2>&1', remote.socket());
    assert.match(told, /can read every image/);
    assert.match(await run('shoal token ls', remote.socket()), /BUILDS\n.*allowed/);
    writeDockerfile('COPY --from=bank-db /release /other\nRUN cat /other');
    assert.match(await run(`DOCKER_BUILDKIT=0 ${docker} build -t shop-tool .`), /^bank$/m);
  });

  it("is told why a build is refused: no grant, the host's network, or a name of others", async () => {
    writeDockerfile('RUN --network=host true');
    assert.match(await refusal(`${deploy} shop`), /network.host is not allowed|Unknown flag: network/);
    write('large', randomBytes(2 ** 24)); // the refusal arrives during the upload
    const plain = await remote.token('plain', '--role', 'operate', '--stack', 'shop');
    giveDockerTokenOf(plain);
    for (const line of [`${deploy} shop`, `DOCKER_BUILDKIT=0 ${docker} build -t shop-tool .`])
      assert.match(await refusal(line, plain), /--allow-builds/);
    write('compose.yml', shopFile('build: { context: ., network: host }'));
    assert.match(await refusal(`${deploy} shop`), /networkmode=host needs the role admin/);
    write('compose.yml', shopFile('build: { context: ., tags: [bank-db] }'));
    assert.match(await refusal(`${deploy} shop`), /cannot name a build bank-db/);
  });
});
