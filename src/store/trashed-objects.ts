import { encode } from '../model/encoding/codec.js';
import { stackOf } from '../model/service/stack-label.js';
import type {
  Deployment,
  GitSource,
  Operation,
  Service,
  ServiceSpec,
  Transaction,
  TrashedObject,
} from '../model/types.js';
import type { ObjectKind } from './kinds.js';
import { referencedNetworkIDs } from './networks.js';
import type { StagedChanges } from './staged-changes.js';
import type { View } from './view.js';

/** In the order of a restore. */
export const trashedKinds = ['Secret', 'Config', 'Deployment', 'Network', 'Service', 'GitSource', 'Receiver'] as const;
export type TrashedKind = (typeof trashedKinds)[number];

/**
 * What the trash keeps of the object that `operation` is about to remove. The store makes it, so that a removal stays a small entry of the log, and
 * of two simultaneous removals exactly one ends their stack.
 */
export function trashedObjectOf(
  staged: StagedChanges,
  { Operations, Actor }: Transaction,
  { Action, Kind, ID }: Operation,
): TrashedObject | undefined {
  const kind = trashedKinds.find((one) => one === Kind);
  const object = kind && staged.get(kind, ID);
  if (Action !== 'remove' || !kind || !object) return undefined;
  const source = kind === 'GitSource' ? (object as GitSource) : undefined;
  const Stack = source?.ID ?? (kind === 'Receiver' ? '' : stackOf(object as Service));
  // The leader removes a stack's history.
  const author = kind === 'Deployment' ? (object as Deployment).Author : Actor;
  const IsPruned = Operations.some(({ Deployment }) => Deployment);
  const hasServices = [...staged.list('Service')].some((one) => one !== object && stackOf(one) === Stack);
  const networkIDs = kind === 'Service' ? referencedNetworkIDs(object as Service) : [];
  const networks = networkIDs.flatMap((id) => staged.get('Network', id) ?? []);
  return {
    ID: source?.WebhookID ?? ID,
    Version: null,
    CreatedAt: '',
    UpdatedAt: '',
    Stack,
    TokenName: author?.Kind === 'token' ? author.Name : '',
    SizeBytes: encode(kind, object).length,
    IsPruned,
    IsStackEmpty: Stack !== '' && !source && !IsPruned && !hasServices,
    NetworkNames: Object.fromEntries(networks.map((one) => [one.ID, one.Spec!.Name])),
    ...(source &&
      Operations.some((one) => one.ID === source.TokenID) && { Token: staged.get('AccessToken', source.TokenID) }),
    [kind]: object,
  };
}

/** A restored object that keeps its ID also keeps the time of its creation, which a stack's history shows. */
export function formerCreationOf(staged: StagedChanges, kind: ObjectKind, id: string): string | undefined {
  const trashed = trashedKinds.find((one) => one === kind);
  return trashed && staged.get('TrashedObject', id)?.[trashed]?.CreatedAt;
}

/** Many pipelines remove a stack before they deploy it. So a stack's service that was in the trash under the same name is the former version of a new one. */
export function removedNamesakeOf(view: View, spec: ServiceSpec): Service | undefined {
  const stack = stackOf({ Spec: spec });
  if (stack === '') return undefined;
  const trashed = [...view.list('TrashedObject')].findLast(
    ({ Stack, Service }) => Stack === stack && Service?.Spec?.Name === spec.Name,
  );
  return trashed?.Service ?? undefined;
}
