import assert from 'node:assert/strict';
import type { Answer, ApiFixture } from './api-fixture.js';
import { stackLabels } from './reported-volumes.js';

export interface ServiceParts {
  labels?: Record<string, string>;
  container?: object;
  task?: object;
  ports?: object[];
  name?: string;
  auth?: string;
}

/** Requests for one stack, whose only service is STACK_web. Without a token they are an admin's. */
export function stackClient(api: ApiFixture, stack: string, token?: string) {
  const call = (method: string, path: string, body?: unknown) =>
    api.call(method, path, body, token ? { Authorization: `Bearer ${token}` } : {});
  const specOf = ({ labels, container, task, ports, name = `${stack}_web` }: ServiceParts) => ({
    Name: name,
    Labels: { ...stackLabels(stack), ...labels },
    TaskTemplate: { ContainerSpec: { Image: 'web', ...container }, ...task },
    EndpointSpec: { Ports: ports },
  });
  return {
    call,
    create: (kind: string, Name: string, fields = {}) =>
      call('POST', `/${kind}/create`, {
        ...specOf({ name: Name }),
        ...(kind === 'networks' ? { Driver: 'overlay' } : { Data: 'eA==' }),
        ...fields,
      }),
    deploy: (parts: ServiceParts = {}, rest = {}) =>
      call('POST', `/shoal/stacks/${stack}/deploy`, {
        Services: [{ Spec: specOf(parts), RegistryAuth: parts.auth }],
        ...rest,
      }),
    async update(fields = {}, query = '') {
      const { Version, Spec } = (await call('GET', `/services/${stack}_web`)).body;
      return call('POST', `/services/${stack}_web/update?version=${Version.Index}${query}`, { ...Spec, ...fields });
    },
    remove: () => call('DELETE', `/services/${stack}_web`),
  };
}

export type StackClient = ReturnType<typeof stackClient>;

/** `limit`: '' for an operator of all stacks. */
export async function operatorOf(api: ApiFixture, stack: string, limit = stack): Promise<StackClient> {
  const { body } = await api.call('POST', '/shoal/tokens/create', {
    Name: `ci${limit}`,
    Role: 'operate',
    Stack: limit,
  });
  return stackClient(api, stack, body.Token);
}

export async function allowed(request: Promise<Answer>): Promise<Answer['body']> {
  const { status, text, body } = await request;
  assert.ok(status < 300, text);
  return body;
}

export async function forbidden(request: Promise<Answer>, message: RegExp): Promise<void> {
  const { status, text } = await request;
  assert.match(text, message);
  assert.equal(status, 403, text);
}
