import { execFile } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { promisify } from 'node:util';
import { ShoalError } from '../../../model/errors.js';
import { sha256Hex } from '../../../model/sha256.js';
import {
  type ImageFiles,
  imageFiles,
  librariesOf,
  runtimeLibraries,
  runtimeTag,
} from '../../../worker/helper-containers/program-image.js';

export const gitImageUser = 65_534;
export const gitImagePaths = { helpers: '/usr/lib/git-core', certificates: '/etc/ssl/certs/ca-certificates.crt' };

/** Those of Debian, of Fedora and of SUSE. */
const systemCertificates = [gitImagePaths.certificates, '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/ca-bundle.pem'];
/** Before version 2.34, glibc loads these to look up users and hosts. */
const lookupLibraries = ['libnss_files.so.2', 'libnss_dns.so.2', 'libresolv.so.2'];

export interface GitImage {
  /** It changes with each update of the machine's git, ssh, libraries or certificate authorities. */
  name: string;
  files: ImageFiles;
  libraries: string[];
}

/** An image of this machine's own git and ssh, so that it needs no registry, and gets the machine's security updates. */
export async function describeGitImage(): Promise<GitImage> {
  const [git, ssh] = [findProgram('git'), findProgram('ssh')];
  const helpers = (await promisify(execFile)(git, ['--exec-path'])).stdout.trim();
  const programs = new Map([
    ['/usr/bin/git', git],
    ['/usr/bin/ssh', ssh],
    ['/bin/sh', '/bin/sh'],
    ...['http', 'https'].map(
      (scheme) => [`${gitImagePaths.helpers}/git-remote-${scheme}`, join(helpers, 'git-remote-http')] as const,
    ),
  ]);
  const linked = await Promise.all(Array.from(programs.values(), (path) => librariesOf(path, '-V').catch(() => [])));
  const needed = [...(await runtimeLibraries()), ...linked.flat()];
  const libc = dirname(needed.find((path) => path.endsWith('/libc.so.6')) ?? '');
  const libraries = [...new Set([...needed, ...lookupLibraries.map((name) => join(libc, name)).filter(existsSync)])];
  const certificates = trustedCertificates();
  const stamps = [...programs.values(), ...libraries].map((path) => [path, statSync(path).ctimeMs]);
  const files = new Map<string, string | Buffer>([
    ...(await imageFiles(libraries, '', ['git-runner'])),
    ...programs,
    [gitImagePaths.certificates, Buffer.from(certificates)],
    ['/etc/passwd', Buffer.from(`nobody:x:${gitImageUser}:${gitImageUser}::/root:/bin/sh\n`)], // ssh needs an entry
    ['/etc/nsswitch.conf', Buffer.from('passwd: files\nhosts: files dns\n')],
  ]);
  return {
    name: `shoal-git:${runtimeTag()}-${sha256Hex(stamps.join() + certificates).slice(0, 12)}`,
    files,
    libraries,
  };
}

function findProgram(name: string): string {
  const found = (process.env.PATH ?? '')
    .split(':')
    .map((directory) => join(directory, name))
    .find(existsSync);
  if (found !== undefined) return found;
  throw new ShoalError(
    'failed-precondition',
    `the leader has no ${name}. On every manager, run: apt-get install git openssh-client`,
  );
}

function trustedCertificates(): string {
  const [system, extra] = [systemCertificates.find(existsSync), process.env.NODE_EXTRA_CA_CERTS];
  const texts = [system, extra].flatMap((path) => (path && existsSync(path) ? readFileSync(path, 'utf8') : []));
  return [...(system ? [] : rootCertificates), ...texts].join('\n');
}
