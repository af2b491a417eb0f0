import { availableParallelism } from 'node:os';

/** Test files that run at once. Each gets a range of ports, which sets the limit. */
export const jobs = Math.min(16, availableParallelism());
/** Linux's default limits on neighbour tables and inotify fit about 32 hosts. */
export const labJobs = Math.min(4, jobs);

export interface Needs {
  /** No other file runs at the same time. */
  alone?: true;
  /** Root, the Debian packages of labs, and these, as `command:package` or `/path:package`. */
  packages?: readonly string[];
  /** It installs programs from conda-forge. */
  micromamba?: true;
}

const mainPackages = ['curl:curl', 'python3:python3', 'chromium:chromium', 'certutil:libnss3-tools'];
const allPackages = [
  ...mainPackages,
  ...'docker-registry faketime firewalld fish haproxy mandoc mmdebstrap pebble prometheus redis-server rsync tcpdump tmux ufw wrk zsh'
    .split(' ')
    .map((name) => `${name}:${name}`),
  'cfssl:golang-cfssl',
  'getfattr:attr',
  'h2load:nghttp2-client',
  'knotd:knot',
  'lego:lego',
  'linux.uml:user-mode-linux',
  'man:man-db',
  'setcap:libcap2-bin',
  'setfacl:acl',
  'tinyproxy:tinyproxy-bin',
  'wg:wireguard-tools',
  'wireguard-go:wireguard-go',
  '/usr/lib/python3/dist-packages/docker:python3-docker',
  '/usr/share/bash-completion/bash_completion:bash-completion',
];

/** The directories of test/, and what their tests need. */
export const directories = {
  unit: {},
  system: {},
  simulation: {},
  mutants: {},
  integration: { packages: mainPackages },
  extended: { packages: allPackages },
  'real-programs': { packages: allPackages, micromamba: true },
  'failure-detection': { alone: true, packages: allPackages, micromamba: true },
  'heavy-load': { alone: true, packages: allPackages },
  kernels: {
    packages: [
      'ethtool:ethtool',
      'mmdebstrap:mmdebstrap',
      'python3:python3',
      'qemu-system-x86_64:qemu-system-x86',
      'wg:wireguard-tools',
      'wireguard-go:wireguard-go',
    ],
  },
  package: { packages: allPackages, micromamba: true },
} satisfies Record<string, Needs>;

export type Directory = keyof typeof directories;
