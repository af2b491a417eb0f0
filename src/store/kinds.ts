import {
  concealConfig,
  concealDeployment,
  concealLabels,
  concealService,
  concealTask,
  concealVolume,
  concealVolumes,
} from '../model/access/conceal.js';
import { stackLabel, stackOf } from '../model/service/stack-label.js';
import type { Service, SnapshotRecord } from '../model/types.js';

// What the store holds. A new kind is a message of `Operation` and `SnapshotRecord` in proto/store.proto, with the feature level that it needs, and a row here.

export type ObjectKind = Exclude<keyof SnapshotRecord, 'AppliedIndex' | 'Journal'>;
/** Objects handed out are shared and must never be written to. */
export type ObjectTypes = { [K in ObjectKind]: NonNullable<SnapshotRecord[K]> };
/** Kinds whose objects have a name in their spec. */
export type NamedKind = {
  [K in ObjectKind]: ObjectTypes[K] extends { Spec: { Name: string } | null } ? K : never;
}[ObjectKind];

interface Kind<T> {
  /** How messages name one. */
  word: string;
  /** No two have the same `Spec.Name`. */
  hasUniqueName?: true;
  /** Whose object it is: callers who are limited to other stacks do not see it. Undefined: everybody's. */
  stackOf?(object: T, service: (id: string) => Service | undefined): string | undefined;
  /** `seen`: only admins see one. `changed`: only they change one. `false`: operators do too, within their stacks. */
  onlyByAdmins: 'seen' | 'changed' | false;
  /** The object for those who may only look: without what looks like a secret. */
  conceal?(object: T): T;
}

/** In the order of snapshots. */
export const kinds: { readonly [K in ObjectKind]: Kind<ObjectTypes[K]> } = {
  Cluster: { word: 'cluster', hasUniqueName: true, onlyByAdmins: 'changed' },
  Node: { word: 'node', onlyByAdmins: 'changed' },
  Service: { word: 'service', hasUniqueName: true, stackOf, onlyByAdmins: false, conceal: concealService },
  Task: {
    word: 'task',
    stackOf({ ServiceID, Spec, OneOff }, findService) {
      const service = findService(OneOff?.ServiceID ?? ServiceID); // it may be removed already
      return service === undefined ? (Spec?.ContainerSpec?.Labels[stackLabel] ?? '') : stackOf(service);
    },
    onlyByAdmins: 'changed',
    conceal: concealTask,
  },
  Network: {
    word: 'network',
    hasUniqueName: true,
    stackOf: (one) => stackOf(one) || undefined,
    onlyByAdmins: false,
    conceal: concealLabels,
  },
  Secret: { word: 'secret', hasUniqueName: true, stackOf, onlyByAdmins: false, conceal: concealLabels },
  Config: { word: 'config', hasUniqueName: true, stackOf, onlyByAdmins: false, conceal: concealConfig },
  VolumeLocation: { word: 'volume location', onlyByAdmins: 'changed' },
  AccessToken: { word: 'access token', hasUniqueName: true, onlyByAdmins: 'seen' },
  Volume: {
    word: 'volume',
    stackOf: ({ Owner }) => Owner?.Stack ?? '',
    onlyByAdmins: 'changed',
    conceal: concealVolume,
  },
  Deployment: { word: 'deployment', hasUniqueName: true, stackOf, onlyByAdmins: false, conceal: concealDeployment },
  Release: { word: 'release', stackOf: ({ Stack }) => Stack, onlyByAdmins: false },
  Lease: { word: 'lease', onlyByAdmins: 'seen' },
  VolumeChange: { word: 'volume change', stackOf: ({ Stack }) => Stack, onlyByAdmins: false, conceal: concealVolumes },
  VolumeCopy: { word: 'volume copy', stackOf: ({ Stack }) => Stack, onlyByAdmins: false, conceal: concealVolumes },
  VolumeWork: { word: 'volume work', stackOf: ({ Stack }) => Stack, onlyByAdmins: 'changed', conceal: concealVolumes },
  VolumeBackup: { word: 'volume backup', stackOf: ({ Stack }) => Stack, onlyByAdmins: false },
  BackupCheck: { word: 'backup check', stackOf: ({ Stack }) => Stack, onlyByAdmins: false },
  HttpCertificate: { word: 'certificate', onlyByAdmins: 'seen' },
  HttpKeys: { word: 'keys of HTTPS', onlyByAdmins: 'seen' },
  Receiver: { word: 'receiver', hasUniqueName: true, onlyByAdmins: 'seen' },
  Delivery: { word: 'delivery', onlyByAdmins: 'seen' },
  ManagerReport: { word: 'report of a manager', onlyByAdmins: 'seen' },
  ImageCheck: { word: 'image check', onlyByAdmins: 'seen' },
  SpareImage: { word: 'spare image', stackOf: ({ Stack }) => Stack, onlyByAdmins: 'changed' },
  Recovery: { word: 'recovery', onlyByAdmins: 'seen' },
  ClusterUpgrade: { word: 'upgrade', onlyByAdmins: 'changed' },
  StackProject: { word: 'project', stackOf: ({ ID }) => ID, onlyByAdmins: false },
  ComposeTakeover: { word: 'takeover', onlyByAdmins: 'seen' },
  Reservation: { word: 'reservation', onlyByAdmins: 'seen' },
  PasswordRotation: { word: 'password rotation', onlyByAdmins: 'seen' },
  GitSource: { word: 'git source', stackOf: ({ ID }) => ID, onlyByAdmins: false },
  GitLog: { word: 'log of a git run', stackOf: ({ Stack }) => Stack, onlyByAdmins: false },
  TrashedObject: { word: 'entry of the trash', stackOf: ({ Stack }) => Stack, onlyByAdmins: false },
  NodePaths: { word: 'report of host paths', onlyByAdmins: 'seen' },
};

export const objectKinds = Object.keys(kinds) as readonly ObjectKind[];

/** An empty map for each kind. */
export function mapsByKind<Maps extends Record<ObjectKind, Map<string, unknown>>>(): Maps {
  return Object.fromEntries(objectKinds.map((kind) => [kind, new Map()])) as Maps;
}
