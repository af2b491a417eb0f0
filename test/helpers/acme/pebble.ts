import { type ChildProcess, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import dnsPacket, { type Answer } from 'dns-packet';
import { machineAcmeAccess } from '../../../src/features/https/acme/authority/machine-access.js';
import { newKey } from '../../../src/model/certificates/pem.js';
import { privateIssuer, privateRoot } from '../../../src/model/certificates/private-authority.js';
import { systemRandom } from '../../../src/model/random.js';
import { eventually } from '../eventually.js';
import { logLines } from '../log-lines.js';
import { freePort } from '../net.js';
import { noLego } from './local-lego.js';

/** It still refuses one nonce in twenty, on purpose. */
export const pebbleEnvironment = { PEBBLE_VA_NOSLEEP: '1', PEBBLE_AUTHZREUSE: '0' };

/** Returns the file. The certificate of pebble's own port is for `address`, and signed with the key. */
export function writePebbleConfig(folder: string, rootKeyPEM: string, address: string, settings: object): string {
  const { ChainPEM, KeyPEM } = privateIssuer(rootKeyPEM, systemRandom)(address, Date.now());
  const file = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const tls = { certificate: file('chain.pem', ChainPEM), privateKey: file('key.pem', KeyPEM) };
  return file('pebble.json', JSON.stringify({ pebble: { ...tls, ...settings } }));
}

interface PebbleOptions {
  program?: string;
  /** At which it validates. */
  httpPort: number;
  settings?: object;
  /** Instead of its own. */
  nameServer?: string | undefined;
  environment?: Record<string, string>;
}

/** Let's Encrypt's authority for tests, with a name server of its own, so that it asks no other. */
export class Pebble {
  /** Of each name: answers take turns among them. */
  readonly addresses = new Map<string, readonly string[]>();
  readonly folder = mkdtempSync(join(tmpdir(), 'shoal-pebble-'));
  readonly #rootKey = newKey();
  /** Of its own port. */
  readonly rootPEM = privateRoot(this.#rootKey, Date.now(), systemRandom);
  /** TXT records, by name. */
  readonly records = new Map<string, () => string>();
  directory = '';
  output = '';
  #management = '';
  #turn = 0;
  #child: ChildProcess | undefined;
  readonly #udp = createSocket('udp4');
  readonly #tcp = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (query: Buffer) => socket.end(dnsPacket.streamEncode(this.#answer(query.subarray(2)))));
  });
  #run = () => {};

  async start({ program = 'pebble', httpPort, settings, nameServer, environment }: PebbleOptions): Promise<void> {
    const address = '127.0.0.1';
    const dnsPort = await this.#serveNames();
    const [listenAddress, managementListenAddress] = [
      `${address}:${await freePort()}`,
      `${address}:${await freePort()}`,
    ];
    this.directory = `https://${listenAddress}/dir`;
    this.#management = `https://${managementListenAddress}`;
    const config = writePebbleConfig(this.folder, this.#rootKey, address, {
      listenAddress,
      managementListenAddress,
      httpPort,
      tlsPort: httpPort,
      ...settings,
    });
    const args = ['-config', config, '-dnsserver', nameServer ?? `127.0.0.1:${dnsPort}`];
    const env = { PATH: process.env.PATH, ...pebbleEnvironment, ...environment };
    this.#run = () => {
      this.#child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
      for (const stream of [this.#child.stdout!, this.#child.stderr!])
        stream.setEncoding('utf8').on('data', (text) => {
          this.output += text;
        });
    };
    await this.restart();
  }

  /** It forgets all accounts and orders. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#run();
    await eventually(async () => {
      if (this.#child?.exitCode !== null) throw new Error(`pebble has ended: ${this.output}`);
      return Promise.all([this.#get(this.directory), this.issuerRoot()]).then(Boolean, () => false);
    }, 'pebble responds');
  }

  async stop(): Promise<void> {
    await this.#kill();
    this.#udp.close();
    this.#tcp.close();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** The root of what it issues. */
  issuerRoot(): Promise<string> {
    return this.#get(`${this.#management}/roots/0`);
  }

  /** The orders for which it has issued a certificate, by its own log. */
  get issued(): string[] {
    return [...this.output.matchAll(/Issued certificate serial \w+ for order (\S+)/g)].map(([, order]) => order!);
  }

  async #get(url: string): Promise<string> {
    const access = machineAcmeAccess({ directory: 'off', dnsCommand: '', startLego: noLego, log: logLines().log });
    return (await access.request({ method: 'GET', url, rootsPEM: [this.rootPEM] })).body;
  }

  async #kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'close');
  }

  /** Older versions ask by UDP, newer ones by TCP. */
  async #serveNames(): Promise<number> {
    this.#udp.on('message', (query, { address, port }) =>
      this.#udp.send(dnsPacket.encode(this.#answer(query)), port, address),
    );
    await once(this.#tcp.listen(await freePort(), '127.0.0.1'), 'listening');
    const { port } = this.#tcp.address() as AddressInfo;
    await once(this.#udp.bind(port, '127.0.0.1'), 'listening');
    return port;
  }

  #answer(query: Buffer): dnsPacket.Packet {
    const { id, questions = [] } = dnsPacket.decode(query);
    const answers = questions.flatMap(({ name, type }): Answer[] => {
      const addresses = this.addresses.get(name);
      if (type === 'A' && addresses) return [{ name, type, data: addresses[this.#turn++ % addresses.length]! }];
      const data = this.records.get(name)?.();
      return type === 'TXT' && data ? [{ name, type, data }] : [];
    });
    const flags = dnsPacket.AUTHORITATIVE_ANSWER | dnsPacket.RECURSION_AVAILABLE;
    return { id, type: 'response', flags, questions, answers };
  }
}
