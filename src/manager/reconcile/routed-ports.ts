import * as features from '../../features/planning.js';
import type { LabelledPorts } from '../../model/service/http-backends.js';
import type { Cluster, Service } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type { FeaturePlanning } from './feature-planning.js';

const planning = Object.values<FeaturePlanning>(features);

export const routedPortsOf = (service: Service, cluster: Cluster | undefined): LabelledPorts =>
  new Map(planning.flatMap((one) => [...(one.routedPorts?.(service, cluster) ?? [])]));

export const isRouted = (view: View, service: Service): boolean =>
  routedPortsOf(service, wholeView(view).cluster()).size > 0;
