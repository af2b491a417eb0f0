import type { LabelMap } from '../../model/labels/label-row.js';
import type { Cluster, OperationInit, PreviewChange } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';
import type { JSONBody } from '../http/request-body.js';
import type { Api } from '../http/request-context.js';

/** A request to change the cluster's settings. */
export interface ClusterRequest {
  api: Api;
  manager: ManagerBackend;
  body: JSONBody;
}

/** What a feature stores in the same transaction as the settings. */
interface ClusterWrite {
  /** Instead of the specification's. */
  labels?: LabelMap;
  fields: Partial<Cluster>;
  operations?: OperationInit[];
  /** Runs first, except in a dry run. What it stores must do no harm if the transaction fails. */
  prepare?(): Promise<void>;
}

/** What follows from a change of the cluster's settings, besides the change itself. */
export interface ClusterEffects {
  /** For a dry run. */
  changes: PreviewChange[];
  warnings: string[];
  write?: ClusterWrite | undefined;
}
