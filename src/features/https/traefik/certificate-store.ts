import type { TraefikRecord, WantedCertificate } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isInternalHost, isWildcard, wildcardOf } from '../routes/host-names.js';
import { certificateOfRouters, secretFor } from '../routes/route-secrets.js';
import type { Source } from './directory.js';
import { type EntryPoint, type Tls, tlsOf } from './entry-points.js';
import { hostName } from './hosts.js';
import { below, listOf } from './options.js';
import { fileCertificateFor } from './record.js';
import { isHost } from './rule.js';

/** Traefik keeps all certificates in one store, and serves any that matches a host, whichever router or file it came from. */
export class CertificateStore {
  /** The resolvers of the names that Traefik orders or renews whatever the rules say. */
  readonly #resolvers = new Map<string, string>();

  constructor(
    private readonly view: View,
    private readonly record: TraefikRecord,
    sources: readonly Source[],
    entryPoints: readonly EntryPoint[],
  ) {
    const add = (resolver: string | undefined, names: readonly string[]) => {
      if (resolver) for (const name of names) this.#resolvers.set(hostName(name), resolver.toLowerCase());
    };
    for (const [setting, names] of Object.entries(record.Settings))
      add(/^certificatesresolvers\.([^.]+)\.domains$/.exec(setting)?.[1], names.split(','));
    for (const { definitions } of sources.filter(({ stack }) => stack === '' || stack === record.Stack)) {
      const generated = below(definitions.labels, 'tls.stores.default.defaultgeneratedcert');
      add(generated.get('resolver'), [...listOf(generated, 'domain.main'), ...listOf(generated, 'domain.sans')]);
    }
    const routers = sources.flatMap(({ definitions }) =>
      definitions.namesDomains ? [...definitions.routers.values()] : [],
    );
    for (const tls of [...entryPoints.map((one) => one.tls), ...routers.map(tlsOf)])
      add(tls?.resolver, tls?.domains ?? []);
  }

  /** The certificates of a router whose rule names these hosts. A string says why the one that its service chooses is missing. */
  wantedBy({ spec }: Source, hosts: readonly string[], tls: Tls): WantedCertificate[] | string {
    const chosen = spec && certificateOfRouters(spec.Labels);
    if (chosen) {
      const secret = chosen.secret && secretFor(spec.Labels, chosen.secret, (name) => this.view.byName('Secret', name));
      if (chosen.secret && !secret) return `the secret ${chosen.secret} does not exist, or belongs to another stack`;
      const Secret = secret ? secret.Spec!.Name : '';
      return (hosts.length > 0 ? hosts : tls.domains)
        .filter(isHost)
        .map((Name) =>
          chosen.issuer === 'acme' ? ordered(Name, tls.resolver) : { Name, Issuer: chosen.issuer, Secret },
        );
    }
    const names = [...(tls.resolver ? tls.domains : []), ...(hosts.length > 0 ? hosts : this.#namesForAnyHost())];
    const wanted = names.filter(isHost).flatMap((name) => this.#wantedFor(name, tls.resolver));
    return [...new Map(wanted.map((one) => [one.Name, one])).values()];
  }

  #namesForAnyHost(): string[] {
    if (!this.record.HasReadFiles) return [];
    return [
      ...this.record.Certificates.flatMap(({ Names }) => Names),
      ...[...this.#resolvers.keys()].filter(isWildcard),
    ];
  }

  #wantedFor(Name: string, ownResolver: string): WantedCertificate[] {
    const wildcard = wildcardOf(Name) ?? Name;
    const resolver = ownResolver || this.#resolverOf(Name, wildcard);
    const directory = this.record.Settings[`certificatesresolvers.${resolver}.acme.caserver`];
    const hasOwnCA = !!directory && !directory.includes('.letsencrypt.org/');
    // Until Traefik's files are read, an internal name keeps its private certificate, whose root its clients trust.
    const wasOrdered = this.record.HasReadFiles && this.#isStored(Name);
    const isOrdered = resolver !== undefined && (!isInternalHost(Name) || hasOwnCA || wasOrdered);
    const Secret = fileCertificateFor(this.record, Name, isOrdered);
    if (Secret) return [{ Name, Issuer: 'secret', Secret }];
    // Traefik would sign one itself.
    if (!isOrdered) return [{ Name, Issuer: 'private', Secret: '' }];
    // Often only the dashboard's router asks for the wildcard, and that goes with Traefik. Only its files name a resolver that can renew one.
    const ofWildcard = this.record.HasReadFiles ? this.#resolverOf(wildcard) : undefined;
    return [...(ofWildcard === undefined ? [] : [ordered(wildcard, ofWildcard)]), ordered(Name, resolver)];
  }

  /** '' is the default resolver: as in Traefik, a certificate that is there is renewed, also an imported one. */
  #resolverOf(...names: string[]): string | undefined {
    const named = names.map((name) => this.#resolvers.get(name)).find(Boolean);
    return named ?? (names.some((name) => this.#isStored(name)) ? '' : undefined);
  }

  #isStored(name: string): boolean {
    return !!this.view.get('HttpCertificate', `acme/${name}`)?.ChainPEM;
  }
}

const ordered = (Name: string, Resolver: string): WantedCertificate => ({
  Name,
  Issuer: 'acme',
  Secret: '',
  ...(Resolver && { Resolver }),
});
