import { createPrivateKey } from 'node:crypto';
import type { ManagerBackend } from '../../../api/backend.js';
import { JSONBody, readRequiredJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { propose } from '../../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { isKeyOf, readChain, type ServerChain, twoThirdsOf } from '../../../model/certificates/pem.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import type { OperationInit } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { certificateID } from '../certificates/wanted.js';
import { canonicalHost } from '../routes/host-names.js';
import type { ImportedName } from './acme-file.js';

/** As many as Let's Encrypt puts into one certificate. */
const names_max = 100;

export interface ImportedCertificate {
  chain: ServerChain;
  key: string;
  names: string[];
}

/** Stores a certificate for each of its names as if it had been ordered here, so that it is served until its renewal is due. */
export async function importCertificate(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody(await readRequiredJSON(api, context));
  const [chainPEM, keyPEM] = ['ChainPEM', 'KeyPEM'].map((name) => body.raw(name));
  if (typeof chainPEM !== 'string' || typeof keyPEM !== 'string') refuse('ChainPEM and KeyPEM must be strings');
  sendJSON(context, 200, await storeImport(api, manager, checkImport(chainPEM, keyPEM)));
}

/** Throws `invalid-argument`. */
export function checkImport(chainPEM: string, keyPEM: string): ImportedCertificate {
  const chain = readChain(chainPEM);
  if (!isKeyOf(keyPEM, chain.leaf)) refuse("its key is missing, damaged or another certificate's");
  const names = [...new Set(chain.names.flatMap((name) => canonicalHost(name) ?? []))];
  if (names.length === 0 || names.length > names_max)
    refuse(`it has ${names.length} host names; expected 1 to ${names_max}`);
  const key = createPrivateKey(keyPEM).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { chain, key, names };
}

export function storeImport(
  api: Api,
  manager: ManagerBackend,
  certificate: ImportedCertificate,
): Promise<ImportedName[]> {
  return retryOnConflict(async () => {
    const view = await manager.read();
    const { outcomes, operations } = planCertificateImport(view, certificate, api.clock.now());
    if (operations.length > 0) await propose(api, manager, operations);
    return outcomes;
  });
}

export function planCertificateImport(view: View, { chain, key, names }: ImportedCertificate, now: number) {
  const outcomes = names.map((Name) => ({ Name, Result: resultOf(view, Name, chain, now), NotAfter: chain.NotAfter }));
  const imported = outcomes.filter(({ Result }) => Result === 'imported');
  return { outcomes, operations: imported.map(({ Name }) => storing(view, Name, chain, key)) };
}

function refuse(message: string): never {
  throw new ShoalError('invalid-argument', message);
}

export const isFromStagingCA = ({ leaf }: ServerChain) => /\(STAGING\)|Fake LE/.test(leaf.issuer);

function resultOf(view: View, name: string, chain: ServerChain, now: number): ImportedName['Result'] {
  if (Date.parse(chain.NotAfter) <= now) return 'expired';
  // No client trusts these, and they would keep a real one from being ordered.
  if (isFromStagingCA(chain)) return 'staging';
  const stored = view.get('HttpCertificate', certificateID('acme', name));
  if (!stored?.ChainPEM || Date.parse(stored.NotAfter) <= now) return 'imported';
  const later_ms = (['NotBefore', 'NotAfter'] as const).map(
    (time) => Date.parse(chain[time]) - Date.parse(stored[time]),
  );
  return later_ms[0]! >= 0 && later_ms[1]! > 0 ? 'imported' : 'kept';
}

function storing(view: View, Name: string, chain: ServerChain, KeyPEM: string): OperationInit {
  const ID = certificateID('acme', Name);
  const { ChainPEM, NotBefore, NotAfter } = chain;
  const fields = { ID, Name, Issuer: 'acme', ChainPEM, KeyPEM, NotBefore, NotAfter, RenewAt: twoThirdsOf(chain) };
  const stored = view.get('HttpCertificate', ID);
  if (!stored) return { Action: 'create', HttpCertificate: fields };
  // An order that is under way ends, but its record in the DNS must still be removed.
  const { Version, CreatedAt, Record } = stored;
  return updateIfUnchanged('HttpCertificate', complete('HttpCertificate', { ...fields, Version, CreatedAt, Record }));
}
