import 'reflect-metadata';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import * as x509 from '@peculiar/x509';
import { type Authority, signNodeCertificate, verifyRequest } from '../../../src/security/certificates/authority.js';
import { defaultAlgorithm, exportKey, generateKeyPair, signingKey } from '../../../src/security/certificates/keys.js';
import { identityFrom } from '../../../src/security/identity.js';

interface SignRequest {
  certificate_request: string;
  hosts: string[];
  subject: { CN: string; names: { O: string; OU: string }[] };
  profile?: string;
  extensions?: { id: string; critical: boolean; value: string }[];
}

/** Issues a TLS server's key and certificate for an IP address. */
export async function issueServerCertificate(
  authority: Authority,
  ip: string,
): Promise<{ keyPEM: string; certificatePEM: string }> {
  const [keys, root] = [await generateKeyPair(), new x509.X509Certificate(authority.certificatePEM)];
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${ip}`,
    issuer: root.subjectName,
    notBefore: new Date(Date.now() - 60_000),
    notAfter: new Date(Date.now() + 3600_000),
    signingAlgorithm: defaultAlgorithm,
    publicKey: keys.publicKey,
    signingKey: (await signingKey(authority.keyPEM)).key,
    extensions: [
      new x509.SubjectAlternativeNameExtension([{ type: 'ip', value: ip }]),
      await x509.AuthorityKeyIdentifierExtension.create(root.publicKey), // roots may have the same name
    ],
  });
  return { keyPEM: await exportKey(keys.privateKey), certificatePEM: certificate.toString('pem') };
}

/** A simulated external CA: implements cfssl's sign protocol over HTTPS, for clients with a certificate of `clients`. */
export class SimulatedExternalCA {
  readonly signed: string[] = [];
  refuses = false;
  /** Whether it closes connections without a valid client certificate. */
  demandsClients = true;
  /** The root it signs with; may be set to another one than its own. */
  signer: Authority;

  private constructor(
    readonly authority: Authority,
    private readonly server: Server,
  ) {
    this.signer = authority;
  }

  static async start(authority: Authority, clients: string): Promise<SimulatedExternalCA> {
    const own = await issueServerCertificate(authority, '127.0.0.1');
    const server = createServer({
      key: own.keyPEM,
      cert: own.certificatePEM,
      ca: [clients, authority.certificatePEM],
      requestCert: true,
      rejectUnauthorized: false, // checked for each request
    });
    const signer = new SimulatedExternalCA(authority, server);
    server.on('request', (request, response) => {
      if (signer.demandsClients && !(request.socket as TLSSocket).authorized) return request.socket.destroy();
      let text = '';
      request.on('data', (chunk) => {
        text += chunk;
      });
      request.on('end', async () => {
        const answer = await signer
          .answer(JSON.parse(text))
          .catch((error) => ({ success: false, errors: [String(error)] }));
        response.end(JSON.stringify(answer));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return signer;
  }

  get url(): string {
    return `https://127.0.0.1:${(this.server.address() as AddressInfo).port}/api/v1/cfssl/sign`;
  }

  private async answer(request: SignRequest): Promise<object> {
    if (this.refuses) return { success: false, errors: [{ code: 1, message: 'no' }], result: null };
    if (request.profile === 'CA') return this.crossSigned(request);
    const { certificate_request, hosts, subject } = request;
    const { O, OU } = subject.names[0]!;
    const altNames = hosts.map((host) => `DNS:${host}`).join(', ');
    const identity = identityFrom({ CN: subject.CN, O, OU }, altNames);
    const validity = { now_ms: Date.now(), expiry_ms: 3600_000 };
    const certificate = await signNodeCertificate(
      this.signer,
      await verifyRequest(certificate_request),
      identity,
      validity,
    );
    this.signed.push(identity.nodeID);
    return { success: true, result: { certificate }, errors: [], messages: [] };
  }

  /** Cross-signs a root: subject and extensions come from the JSON request, as in cfssl. */
  private async crossSigned({ certificate_request, subject, extensions = [] }: SignRequest): Promise<object> {
    const asked = new x509.Pkcs10CertificateRequest(certificate_request);
    if (!(await asked.verify())) throw new Error('the request does not own its key');
    const root = new x509.X509Certificate(this.signer.certificatePEM);
    const part = ([key, value]: [string, string]) => ({ [key]: [value] });
    const certificate = await x509.X509CertificateGenerator.create({
      subject: [...Object.entries(subject.names[0] ?? {}).map(part), { CN: [subject.CN] }],
      issuer: root.subjectName,
      notBefore: new Date(Date.now() - 60_000),
      notAfter: new Date(Date.now() + 24 * 3600_000),
      signingAlgorithm: defaultAlgorithm,
      publicKey: asked.publicKey,
      signingKey: (await signingKey(this.signer.keyPEM)).key,
      extensions: [
        ...extensions.map(({ id, critical, value }) => new x509.Extension(id, critical, Buffer.from(value, 'hex'))),
        await x509.SubjectKeyIdentifierExtension.create(asked.publicKey),
        await x509.AuthorityKeyIdentifierExtension.create(root.publicKey),
      ],
    });
    this.signed.push(subject.CN);
    return { success: true, result: { certificate: certificate.toString('pem') }, errors: [], messages: [] };
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }
}
