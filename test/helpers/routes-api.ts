import { stackLabel } from '../../src/model/service/stack-label.js';
import { ApiFixture, smallSpec } from './api-fixture.js';

/** The user ann with the password "secret", by Apache's `htpasswd`. */
export const htpasswdLine = 'ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=';

/** Labels without `shoal.http.`; those of Traefik in full. */
export type HttpLabels = Readonly<Record<string, string>>;

interface Options {
  stack?: string;
  /** Further fields of the spec. */
  more?: object;
  /** The headers of an access token. */
  as?: Record<string, string>;
}

const ofStack = (stack: string | undefined) => (stack ? { [stackLabel]: stack } : {});

export function routedSpec(name: string, labels: HttpLabels, { stack, more }: Options = {}) {
  const named = Object.entries(labels).map(([key, text]) => [
    key.startsWith('traefik.') ? key : `shoal.http.${key}`,
    text,
  ]);
  return smallSpec(name, { Labels: { ...Object.fromEntries(named), ...ofStack(stack) }, ...more });
}

/** The API of a new cluster, for services with HTTP routes. */
export class RoutesApi extends ApiFixture {
  async open(): Promise<this> {
    await this.start();
    await this.addEmptyEngine();
    this.backend.initCluster();
    return this;
  }

  stored = (name: string) => this.backend.view.byName('Service', name)!;

  create = (name: string, labels: HttpLabels, options?: Options) =>
    this.call('POST', '/services/create', routedSpec(name, labels, options), options?.as);

  update = (name: string, labels: HttpLabels, options?: Options, query = '') => {
    const path = `/services/${name}/update?version=${this.stored(name).Version?.Index}${query}`;
    return this.call('POST', path, routedSpec(name, labels, options), options?.as);
  };

  secret = (Name: string, text: string, stack?: string) =>
    this.call('POST', '/secrets/create', { Name, Data: btoa(text), Labels: ofStack(stack) });
}
