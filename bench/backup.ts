import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { Lab } from '../src/lab/lab.js';
import { formCluster, shoalOutput } from '../test/helpers/lab.js';
import { loadImage } from '../test/helpers/real-programs/images.js';
import { installProgram } from '../test/helpers/real-programs/programs.js';
import { median, printTable } from './figures.js';

const file_bytes = 25_000;
const filesPerDirectory = 500;

/**
 * A direct backup of a host directory by a node whose engine has 500 MB free, beside bare restic. `--directory` keeps the data and bare restic's
 * repository for the next run; with `--rounds 0` it only creates them.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      files: { type: 'string', default: '200000' },
      rounds: { type: 'string', default: '3' },
      directory: { type: 'string' },
    },
  });
  const root = resolve(values.directory ?? mkdtempSync(join(tmpdir(), 'shoal-backup-')));
  const program = join(await installProgram('restic'), 'bin/restic');
  const restic = (line: string) =>
    promisify(execFile)(program, `-q -r bare -p password --cache-dir cache ${line}`.split(' '), { cwd: root });
  try {
    if (!existsSync(join(root, 'bare'))) {
      createFiles(root, Number(values.files));
      await restic('init');
      await restic('backup photos');
    }
    if (values.rounds !== '0') await compare(root, Number(values.rounds), () => restic('backup photos'));
  } finally {
    rmSync(values.directory ? join(root, 'by-shoal') : root, { recursive: true, force: true });
  }
}

function createFiles(root: string, count: number): void {
  for (let file = 0; file < count; file++) {
    const album = join(root, 'photos', String(Math.floor(file / filesPerDirectory)));
    if (file % filesPerDirectory === 0) mkdirSync(album, { recursive: true });
    writeFileSync(join(album, `${file}.jpg`), randomBytes(file_bytes));
  }
  writeFileSync(join(root, 'password'), 'bench');
}

async function compare(root: string, rounds: number, backUpBare: () => Promise<unknown>): Promise<void> {
  const lab = await Lab.up({ name: 'bback', hosts: 1, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  const host = lab.hosts[0]!;
  const shoal = (line: string) => shoalOutput(host, ...line.split(' '));
  const backUp = async () => {
    const told = await shoal('volume backup photos');
    if (!/^Backed up .*; read directly\.$/m.test(told)) throw new Error(`no direct backup without a pause: ${told}`);
  };
  try {
    const { code, stderr } = await host.exec([
      'mount',
      '-t',
      'tmpfs',
      '-o',
      'size=500000000',
      'small',
      `${lab.layout.host(1).dataDirectory}/volumes`,
    ]);
    if (code !== 0) throw new Error(stderr);
    await Promise.all([formCluster(lab, 1), loadImage(lab.hosts, 'restic/restic:0.18.1')]);
    await shoal(`secret create password ${root}/password`);
    const mount = `--mount type=bind,source=${root}/photos,target=/photos --volume-directories ${root}/photos`;
    const backups = `--volume-backup manual --volume-backup-repository ${root}/by-shoal --volume-backup-password password`;
    await shoal(
      `service create --no-resolve-image --name photos ${mount} ${backups} --volume-backup-direct /photos shoal/web:1`,
    );
    console.log(`first backup: ${(await secondsOf(backUp)).toFixed(1)} s`);
    const [own, bare] = [[] as number[], [] as number[]];
    for (let round = 0; round < rounds; round++) {
      own.push(await secondsOf(backUp));
      bare.push(await secondsOf(backUpBare));
    }
    const row = (name: string, own_s: number, bare_s: number) => [
      name,
      ...[own_s, bare_s, 1.5 * bare_s + 5].map((one) => one.toFixed(1)),
    ];
    printTable(
      ['unchanged run', 'Shoal, s', 'bare restic, s', 'goal, s'],
      [...own.map((one, at) => row(String(at + 1), one, bare[at]!)), row('median', median(own), median(bare))],
    );
  } finally {
    await lab.down();
  }
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const began_ms = performance.now();
  await work();
  return (performance.now() - began_ms) / 1000;
}
