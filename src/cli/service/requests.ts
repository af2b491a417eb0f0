import type { Preview, Service, ServiceSpec } from '../../model/api-types.js';
import type { Query } from '../base/client/client.js';
import { objectPath } from '../base/client/client.js';
import type { CommandContext } from '../base/context.js';
import { dryRunQuery } from '../base/output/dry-run.js';
import { printWarnings } from '../base/output/warnings.js';

/** Fetches a service without default values, so that an update does not store them. */
export function getService(context: CommandContext, reference: string): Promise<Service> {
  return context.client.get<Service>(objectPath('services', reference), {
    query: { insertDefaults: false },
  });
}

/** The dry run of `postUpdate`. */
export function previewUpdate(
  context: CommandContext,
  service: Service,
  spec: ServiceSpec,
  query: Query = {},
): Promise<Preview> {
  return context.client.post<Preview>(objectPath('services', service.ID ?? '', 'update'), {
    query: { version: service.Version?.Index, ...query, ...dryRunQuery },
    body: spec,
  });
}

/** Updates a service and prints the daemon's warnings. Fails if the service was changed since `service` was fetched. */
export async function postUpdate(
  context: CommandContext,
  service: Service,
  spec: ServiceSpec,
  query: Query = {},
  auth?: string,
): Promise<void> {
  const answer = await context.client.post<{ Warnings?: string[] | null } | undefined>(
    objectPath('services', service.ID ?? '', 'update'),
    {
      query: { version: service.Version?.Index, ...query },
      body: spec,
      headers: auth === undefined ? undefined : { 'X-Registry-Auth': auth },
    },
  );
  printWarnings(context, answer);
}
