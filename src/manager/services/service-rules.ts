import type { Service, ServiceSpec, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** The circumstances in which a service is created or changed. */
export interface ServiceWrite {
  view: View;
  /** Milliseconds since 1970. */
  now: number;
  /** It is a step of a stack's deployment or rollback. */
  deploymentID?: string | undefined;
  /** The whole cluster before the deployment's first step. */
  beforeDeployment?: View | undefined;
  /** The client has said which bind mounts are relative to its project. */
  hasProjectPlan?: boolean | undefined;
  /** The spec is one that its stack had before. */
  isRestored?: boolean | undefined;
  /** The rollback of its stack was asked to run jobs. */
  runsJobs?: boolean | undefined;
}

/** An update or rollback of a service. */
export interface ServiceUpdate extends ServiceWrite {
  before: Service;
  /** The spec of the request; undefined for a rollback. */
  given: ServiceSpec | undefined;
  /** The request comes from the `shoal` command. */
  isShoalClient?: boolean;
  /** With the image of that time, even if the leader has updated it since. */
  restoresImage?: boolean | undefined;
  /** The leader's own update to a newer image: `given` is the stored spec with that image. It is rolled back if it fails. */
  isAutomatic?: boolean;
}

/** A feature's part in storing and showing services. src/features/service-writes.ts has their order. */
export interface ServiceRules {
  /** A new service as it is to be stored. Throws to refuse it. */
  created?(service: Service, write: ServiceWrite): Service;
  /** For the response to its creation. */
  creationWarnings?(service: Service, given: ServiceSpec): string[];
  /** The service as it is to be stored. Throws to refuse the update. */
  updated?(after: Service, update: ServiceUpdate): Service;
  /** For the answer to any request that stores the spec. `view`: the caller's; in a deployment it has that one's secrets and configs. */
  specWarnings?(spec: ServiceSpec, view: View): string[];
  /** For the answer to an update that is no rollback. */
  warnings?(after: Service, before: Service, given: ServiceSpec, isRestored?: boolean): string[];
  /** What ends with the service, for the response to its removal. */
  removalWarnings?(service: Service, view: View): string[];
  /** Docker refuses to change the mode of a service. */
  allowsOtherMode?(before: ServiceSpec | null, after: ServiceSpec): boolean;
  /** The service as clients get it. */
  shown?(service: Service, view: View, now: number): Service;
  /** One of its tasks as clients get it. Asked for each task of a list. */
  shownTask?(task: Task, view: View): Task;
}
