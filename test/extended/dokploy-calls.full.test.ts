import assert from 'node:assert/strict';
import Docker from 'dockerode';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';

// The requests and commands are those that Dokploy's source makes for a database: it sends whole specifications, and no service labels.
describe('a database that Dokploy manages', function () {
  this.timeout(180_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const sdk = () => new Docker({ socketPath: manager().apiSocket });
  const runDocker = (line: string) => dockerOutput(manager(), ...splitWords(line));
  const runShoal = (line: string) => shoalOutput(manager(), ...splitWords(line));
  const inDatabase = (script: string) => shoal(manager(), 'exec', 'db', 'sh', '-c', script);
  const hasFiles = (names: string) =>
    eventually(async () => {
      const { code, stdout, stderr } = await inDatabase('ls /data');
      return code === 0 && stdout.trim() === names ? undefined : stdout + stderr || 'it has no files';
    });

  const removeVolume = (name: string) =>
    eventually(async () => {
      const { code, stderr } = await docker(manager(), 'cluster', 'volume', 'rm', name, '--force');
      if (code !== 0) assert.match(stderr, /volume is in use/, 'Dokploy repeats the command only after these words');
      return code === 0;
    }, 'the volume is removed');

  const specOf = (Source: string, Labels: object, ForceUpdate: number) => ({
    Name: 'db',
    TaskTemplate: {
      ContainerSpec: {
        Image: 'shoal/web:1',
        Mounts: [{ Type: 'volume', Source, Target: '/data' }],
        StopGracePeriod: 1e9,
        Labels,
      },
      Networks: [{ Target: 'dokploy-network' }],
      Placement: { Constraints: ['node.role==manager'] },
      Resources: {},
      ForceUpdate,
    },
    Mode: { Replicated: { Replicas: 1 } },
    RollbackConfig: { Parallelism: 1, Order: 'start-first' },
    UpdateConfig: { Parallelism: 1, Order: 'stop-first', FailureAction: 'rollback' },
    EndpointSpec: {
      Mode: 'dnsrr',
      Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 5432, PublishMode: 'host' }],
    },
  });

  async function deploy(volume = 'db-data', labels = {}): Promise<void> {
    const service = sdk().getService('db');
    const present = await service.inspect().catch(() => undefined);
    const count = present ? present.Spec.TaskTemplate.ForceUpdate + 1 : 0;
    const spec = specOf(volume, labels, count);
    if (present) await service.update({ version: present.Version.Index, ...spec });
    else await sdk().createService(spec as Docker.CreateServiceOptions);
    await converged(manager(), 'db', 1, ({ Spec }) => Spec.ForceUpdate === count);
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await runDocker('network create --driver overlay --attachable dokploy-network');
    await deploy();
    await eventually(async () => (await inDatabase('echo 1 >/data/rows')).code === 0, 'the database runs');
  });

  it('keeps its data, and the address that its owner gave its port, when it is deployed again', async () => {
    await runShoal('service update -q --label-add shoal.ports.5432=127.0.0.1 db');
    await deploy();
    await hasFiles('rows');
    const engineList = await docker(manager(), 'engine', 'ps', '--filter', 'name=db.1', '--format', '{{.Ports}}');
    assert.match(engineList.stdout, /^127\.0\.0\.1:5432->80\/tcp$/m);
  });

  it('keeps its data through the clean-up while it is stopped', async () => {
    await runDocker('service scale db=0');
    await converged(manager(), 'db', 0);
    for (const kind of ['container', 'volume']) await runDocker(`${kind} prune --force`);
    await runDocker('service scale db=1');
    await hasFiles('rows');
  });

  it('starts empty when it is rebuilt, with its former data in the trash', async () => {
    await runDocker('service rm db');
    await removeVolume('db-data');
    await deploy();
    await hasFiles('');
    assert.match(await runShoal('trash ls --format {{.Kind}}:{{.Name}}'), /^volume:db-data$/m);
  });

  it('gets another volume only with the label that the refusal names, on its containers', async () => {
    await inDatabase('echo 2 >/data/rows');
    const refusal = await deploy('renamed').then(() => 'it was not refused', String);
    const [, id] = /shoal\.accept-data-loss=(\w+)/.exec(refusal) ?? assert.fail(refusal);
    await hasFiles('rows');
    await deploy('renamed', { 'shoal.accept-data-loss': id });
    await hasFiles('');
  });

  it('starts with the files of a volume that was restored while it was stopped', async () => {
    await runDocker('service scale db=0');
    await converged(manager(), 'db', 0);
    await removeVolume('renamed');
    await runDocker('run --rm -v renamed:/volume_data shoal/web:1 touch /volume_data/restored');
    await runDocker('service scale db=1');
    await hasFiles('restored');
  });
});
