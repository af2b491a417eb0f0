import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import { buildImageArchive } from '../../../src/lab/image.js';
import { run, tryRun } from '../../../src/lab/run.js';
import { type ImageName, type Recipe, recipes } from './image-recipes.js';
import { cacheDirectory } from './programs.js';

/** Gives the hosts' engines an image of a real program, under the name that it has on Docker Hub. */
export async function loadImage(hosts: readonly Pick<Host, 'engineSocket'>[], name: ImageName): Promise<void> {
  const archive = await archiveOf(name, await recipes[name]());
  await Promise.all(hosts.map((host) => run('docker', ['-H', `unix://${host.engineSocket}`, 'load', '-i', archive])));
}

/** The image as `docker save` writes it: the files of the lab's own image, and the programs with their libraries. Made once for all tests of the machine. */
async function archiveOf(name: string, recipe: Recipe): Promise<string> {
  const digest = createHash('sha256').update(JSON.stringify(recipe)).digest('hex').slice(0, 12);
  const archive = join(cacheDirectory, `${name.replace(/\W/g, '-')}-${digest}.tar`);
  if (existsSync(archive)) return archive;
  const work = `${archive}.${process.pid}`; // another process may make the same image
  const root = join(work, 'root');
  try {
    mkdirSync(join(root, 'usr/local/bin'), { recursive: true });
    await run('tar', ['-C', root, '-xpf', await buildImageArchive(work)]);
    const copied = [...recipe.programs, ...(recipe.folders ?? [])];
    const libraries = await Promise.all(recipe.programs.map(librariesOf));
    for (const path of new Set([...copied, ...libraries.flat()])) {
      cpSync(path, join(root, path), { recursive: true, dereference: true });
    }
    for (const path of recipe.programs.filter((one) => dirname(one) !== '/usr/local/bin'))
      symlinkSync(path, join(root, 'usr/local/bin', basename(path)));
    for (const [path, text] of Object.entries(recipe.files ?? {})) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    }
    mkdirSync(join(root, 'run'), { recursive: true });
    mkdirSync(join(root, 'var'), { recursive: true });
    symlinkSync('../run', join(root, 'var/run'));
    await run('tar', ['-C', root, '-cf', join(work, 'layer.tar'), '.']);
    const [layer] = (await run('sha256sum', [join(work, 'layer.tar')])).split(' ');
    const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
    const rootfs = { type: 'layers', diff_ids: [`sha256:${layer}`] };
    writeFileSync(
      join(work, 'config.json'),
      JSON.stringify({ architecture, os: 'linux', config: recipe.config, rootfs }),
    );
    const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }];
    writeFileSync(join(work, 'manifest.json'), JSON.stringify(manifest));
    await run('tar', ['-C', work, '-cf', join(work, 'saved.tar'), 'manifest.json', 'config.json', 'layer.tar']);
    renameSync(join(work, 'saved.tar'), archive);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return archive;
}

/** With the loader, which Go's programs may need without any library. */
async function librariesOf(program: string): Promise<string[]> {
  const { stdout } = await tryRun('ldd', [program, process.execPath]);
  const [own = '', ofNode = ''] = stdout.split(`\n${process.execPath}:`);
  const pathsIn = (text: string) => [...text.matchAll(/(\/\S+) \(0x/g)].map(([, path]) => resolve(path!));
  return [...pathsIn(own), ...pathsIn(ofNode).filter((path) => path.includes('/ld-linux'))];
}
