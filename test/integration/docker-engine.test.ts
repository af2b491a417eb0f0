import assert from 'node:assert/strict';
import { systemClock } from '../../src/model/async/clock.js';
import { DockerEngine } from '../../src/worker/engine/docker-engine.js';
import { eventually } from '../helpers/eventually.js';
import { docker } from '../helpers/lab.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { engineContract } from '../helpers/worker/engine-contract.js';

describe('Docker Engine', () => {
  const lab = useSharedLab(1);
  let engine: DockerEngine | undefined;
  engineContract(() => {
    engine ??= new DockerEngine(`unix://${lab().hosts[0]?.engineSocket}`, systemClock);
    return { engine, image: 'shoal/web:1', address: lab().hosts[0]?.address as string };
  });

  it("reports no mount for Shoal's own reading of a volume, which would fail a backup or move", async () => {
    const host = lab().hosts[0]!;
    const { volumes } = new DockerEngine(`unix://${host.engineSocket}`, systemClock);
    const run = (line: string) => docker(host, 'engine', ...line.split(' '));
    await run('create --name read --label read=yes -v /data shoal/web:1');
    const { name, container } = (await volumes.mounts({ read: 'yes' }))[0]!;
    const kinds: string[] = [];
    const events = await volumes.events((event) => event.name === name && kinds.push(event.kind));
    try {
      assert.equal(await volumes.contentsOf(container!, '/data'), 'empty');
      await run('start read');
    } finally {
      await run('rm -fv read');
      await eventually(() => kinds.includes('destroy'), 'the volume is removed').finally(() => events.close());
    }
    assert.deepEqual(kinds, ['mount', 'destroy']);
  });

  it('tells a watcher of images the ID of one that gets a name, and lists that name by then', async () => {
    const { images } = new DockerEngine(`unix://${lab().hosts[0]?.engineSocket}`, systemClock).access;
    const { id } = (await images.find('shoal/web:1'))!;
    const changed: string[] = [];
    const events = await images.watch((subject) => changed.push(subject));
    try {
      await images.tag(id, 'watched:1');
      await eventually(() => changed.includes(id), 'the event has come');
      assert.ok((await images.list()).find((image) => image.id === id)?.names.includes('watched:1'));
    } finally {
      events.close();
      await images.remove('watched:1');
    }
  });
});
