import { isIP, type Socket } from 'node:net';
import {
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from 'node:tls';
import { unmappedIPv4 } from '../../../../model/network/ip.js';
import type { HttpChallenge, HttpSettings, ServedCertificate } from '../../../../model/types.js';
import { type ClientHello, peekClientHello, validationProtocol } from './client-hello.js';
import { challengeCertificate, fallbackCertificate, validatedServerName } from './self-signed.js';

/** P-384 doubles the cost of a handshake, so a client that begins with it is asked for another group if it has one. */
function keyExchanges(): string {
  // Not by trying: a failed attempt leaves an error in OpenSSL's queue, with which the next use of a private key fails.
  const [major = 0, minor = 0] = process.versions.openssl.split('.').map(Number);
  const hasHybridGroups = major > 3 || (major === 3 && minor >= 5);
  return hasHybridGroups ? 'X25519MLKEM768:X25519:P-256/P-384:P-521' : 'auto';
}

const tlsOptions: SecureContextOptions = {
  ecdhCurve: keyExchanges(),
  ca: [], // no client has a certificate, so the public roots need not be loaded
  minVersion: 'TLSv1.2',
  // Forward secrecy and authenticated encryption only.
  ciphers: [
    'TLS_AES_128_GCM_SHA256',
    'TLS_CHACHA20_POLY1305_SHA256',
    'TLS_AES_256_GCM_SHA384',
    'ECDHE+AES128+AESGCM',
    'ECDHE+CHACHA20',
    'ECDHE+AESGCM',
  ].join(':'),
  sessionIdContext: 'shoal', // the same on all nodes, or sessions would not resume on another
  sessionTimeout: 24 * 3600,
};

const endsOf = (socket: Socket) =>
  `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress} ${socket.localPort}`;

/** Handshakes, with the certificate of the name that the client asks for. */
export class TlsTerminator {
  private certificates: ReadonlyMap<string, ServedCertificate> = new Map();
  private ofAddresses: ServedCertificate[] = [];
  private fallback: ServedCertificate | undefined;
  /** By server name. */
  private challenges: ReadonlyMap<string, HttpChallenge> = new Map();
  private readonly validationServers = new WeakMap<HttpChallenge, Server>();
  private ticketKey: Buffer = Buffer.alloc(0);
  /** Made at the first handshake: a thousand would take a second. Null: it cannot be used. */
  private readonly contexts = new WeakMap<ServedCertificate, SecureContext | null>();
  private readonly errors = new WeakMap<ServedCertificate, string>();
  /** By the certificate for clients that name no host, as those of an address do. */
  private readonly servers = new Map<ServedCertificate | undefined, Server>();
  private readonly handshakes = new Map<string, (socket: TLSSocket) => void>();

  constructor(private readonly log: (message: string) => void) {}

  configure(
    certificates: ReadonlyMap<string, ServedCertificate>,
    { TicketKey: ticketKey, Challenges }: HttpSettings,
  ): void {
    this.challenges = new Map(Challenges.flatMap((one) => (one.Name ? [[validatedServerName(one.Name), one]] : [])));
    this.certificates = certificates;
    this.ofAddresses = [...certificates.values()].filter(({ ID }) => isIP(ID));
    if (!this.ticketKey.equals(ticketKey)) this.servers.clear();
    this.ticketKey = Buffer.from(ticketKey);
    for (const one of this.servers.keys())
      if (one && one !== this.fallback && !this.ofAddresses.includes(one)) this.servers.delete(one);
  }

  /** Why current certificates could not be loaded for a handshake. */
  failures(): string[] {
    return [...this.certificates.values()].flatMap((certificate) => this.errors.get(certificate) ?? []);
  }

  /** A handshake that fails closes `socket`. */
  accept(socket: Socket, onSecure: (socket: TLSSocket) => void): void {
    if (socket.remotePort === undefined) {
      socket.destroy();
      return;
    }
    const ends = endsOf(socket);
    this.handshakes.set(ends, onSecure);
    socket.once('close', () => this.handshakes.get(ends) === onSecure && this.handshakes.delete(ends));
    socket.allowHalfOpen = false;
    peekClientHello(socket, (hello) => this.chooseServer(socket, hello).emit('connection', socket));
  }

  private chooseServer(socket: Socket, hello: ClientHello | undefined): Server {
    if (hello === undefined) return this.serverFor(undefined);
    const { serverName, isValidation } = hello;
    const challenge = this.challenges.get(serverName);
    if (isValidation && challenge?.Type === 'tls-alpn-01')
      return this.validationServers.getOrInsertComputed(challenge, createValidationServer);
    // A CDN that redirects to HTTPS passes on the CA's request only after a handshake.
    const takesAny = serverName === '' || challenge?.Type === 'http-01' || isIP(serverName) !== 0;
    if (!takesAny || this.contextFor(serverName)) return this.serverFor(undefined);
    // Behind a router or a forwarding node, the address that the client has used is not known.
    const ofAddress = this.certificates.get(unmappedIPv4(socket.localAddress ?? '')) ?? this.ofAddresses[0];
    this.fallback ??= fallbackCertificate();
    return this.serverFor(this.contextOf(ofAddress) ? ofAddress : this.fallback);
  }

  private serverFor(unnamed: ServedCertificate | undefined): Server {
    let server = this.servers.get(unnamed);
    if (server) return server;
    server = createServer({
      ...tlsOptions,
      ...(unnamed && { cert: unnamed.ChainPEM, key: unnamed.KeyPEM }),
      ...(this.ticketKey.length === 48 && { ticketKeys: this.ticketKey }),
      ALPNProtocols: ['h2', 'http/1.1'],
      SNICallback: (name, answer) => answer(null, this.contextFor(name.toLowerCase())),
    });
    server.on('tlsClientError', (_, socket) => socket.destroy());
    server.on('secureConnection', (socket) => {
      // A client could keep the processor busy with renegotiations.
      socket.on('error', () => socket.destroy()).disableRenegotiation();
      const onSecure = this.handshakes.get(endsOf(socket));
      if (onSecure) onSecure(socket);
      else socket.destroy();
    });
    this.servers.set(unnamed, server);
    return server;
  }

  private contextFor(name: string): SecureContext | undefined {
    return (
      this.contextOf(this.certificates.get(name)) ?? this.contextOf(this.certificates.get(name.replace(/^[^.]+/, '*')))
    );
  }

  private contextOf(certificate: ServedCertificate | undefined): SecureContext | undefined {
    if (certificate && !this.contexts.has(certificate)) {
      try {
        const { ChainPEM: cert, KeyPEM: key } = certificate;
        this.contexts.set(certificate, createSecureContext({ ...tlsOptions, cert, key }));
      } catch (error) {
        this.contexts.set(certificate, null);
        const message = `the certificate for ${certificate.ID} cannot be used: ${(error as Error).message}`;
        this.errors.set(certificate, message);
        this.log(message);
      }
    }
    return (certificate && this.contexts.get(certificate)) ?? undefined;
  }
}

/** Its connections carry no request. */
function createValidationServer(challenge: HttpChallenge): Server {
  const { ChainPEM: cert, KeyPEM: key } = challengeCertificate(challenge);
  const server = createServer({ ...tlsOptions, cert, key, ALPNProtocols: [validationProtocol] });
  server.on('tlsClientError', (_, socket) => socket.destroy());
  server.on('secureConnection', (socket) => socket.on('error', () => socket.destroy()).destroySoon());
  return server;
}
