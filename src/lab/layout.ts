import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ShoalError } from '../model/errors.js';

/** Limited by the addresses below. */
export const hostsMax = 30;

/** The client's number on networks where host 1 has the first address. */
export const clientHostNumber = 90;

/** Names, addresses and paths of a test cluster. Does not access the machine. */
export class LabLayout {
  readonly directory: string;

  constructor(
    readonly name: string,
    directory?: string,
  ) {
    if (!/^[a-z][a-z0-9]{0,7}$/.test(name)) {
      throw new ShoalError(
        'invalid-argument',
        `--name ${JSON.stringify(name)}: use 1 to 8 lower-case letters and digits, starting with a letter`,
      );
    }
    this.directory = directory ?? join(tmpdir(), `shoal-lab-${name}`);
  }

  get stateFile() {
    return join(this.directory, 'lab.json');
  }
  /** Network namespace of the bridge that connects the hosts. */
  get bridgeNamespace() {
    return `${this.name}-switch`;
  }
  /** Network namespace of the external client. */
  get clientNamespace() {
    return `${this.name}-client`;
  }
  get subnet() {
    return '10.99.0.0/24';
  }
  get gatewayAddress() {
    return '10.99.0.1';
  }
  get clientAddress() {
    return '10.99.0.100';
  }

  host(index: number): HostLayout {
    return new HostLayout(this, index);
  }
}

export class HostLayout {
  constructor(
    readonly lab: LabLayout,
    readonly index: number,
  ) {}

  get name() {
    return `node${this.index}`;
  }
  get address() {
    return `10.99.0.${10 + this.index}`;
  }
  /** Behind NAT: the host's own address, and that of its router, in a /24. */
  get privateAddress() {
    return `10.98.${this.index}.2`;
  }
  get routerAddress() {
    return `10.98.${this.index}.1`;
  }
  get routerNamespace() {
    return `${this.lab.name}-nat${this.index}`;
  }
  /** Fixed, so that ARP entries of other hosts stay valid after a restart. */
  get mac() {
    return `02:99:00:00:00:${this.index.toString(16).padStart(2, '0')}`;
  }
  get namespace() {
    return `${this.lab.name}-${this.name}`;
  }
  get namespaceFile() {
    return `/run/netns/${this.namespace}`;
  }
  /** The host's port on the bridge. */
  get bridgePort() {
    return `port${this.index}`;
  }
  get directory() {
    return join(this.lab.directory, this.name);
  }
  get dataDirectory() {
    return join(this.directory, 'docker');
  }
  get stateDirectory() {
    return join(this.directory, 'shoal');
  }
  get engineSocket() {
    return join(this.directory, 'docker.sock');
  }
  get apiSocket() {
    return join(this.directory, 'shoal.sock');
  }
  /** Contains the clock offset of the daemon, if it has its own clock. */
  get clockFile() {
    return join(this.directory, 'clock');
  }
  /** Contains the milliseconds by which the host's frames are delayed, if they are. */
  get delayFile() {
    return join(this.directory, 'delay');
  }
  /** Contains the version of the engine, if one was chosen for this host. */
  get engineFile() {
    return join(this.directory, 'engine');
  }
  /** Contains the folder of the installed Shoal, if one was chosen for this host. */
  get installationFile() {
    return join(this.directory, 'installation');
  }
  /** Where the host itself has that installation. */
  get installationPath() {
    return join(this.directory, 'installed');
  }
  get engineLog() {
    return join(this.directory, 'dockerd.log');
  }
  get daemonLog() {
    return join(this.directory, 'shoal.log');
  }
  get cgroupParent() {
    return `shoal-lab-${this.lab.name}-${this.index}`;
  }
}
