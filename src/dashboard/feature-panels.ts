import type { ComponentType } from 'preact';
import type { NodeRow, ServiceRow } from '../api/dashboard/live-data.js';
import type { ServiceObject } from './service/api-objects.js';

export interface PageEntry {
  /** First segment of its address. */
  name: string;
  /** In the navigation; '' if it is reached from other pages only. */
  title: string;
  /** The page that the navigation marks instead, if this one is not in it. */
  parent?: string;
  /** `path`: the segments of the address after the page's name. */
  Component: ComponentType<{ path: readonly string[] }>;
  /** A number beside the title. */
  Count?: ComponentType;
}

/** A feature's line in src/features/panels.tsx. */
export interface FeaturePanels {
  /** On the overview, above the problems. */
  Overview?: ComponentType;
  /** On the first page of each service. */
  Service?: ComponentType<{ service: ServiceRow; details: ServiceObject }>;
  /** On the page of each node. */
  Node?: ComponentType<{ node: NodeRow }>;
  /** On the page of each stack. */
  Stack?: ComponentType<{ stack: string }>;
  /** Beside the title of that page; without `stack`, of the list of all. */
  StackAction?: ComponentType<{ stack?: string | undefined }>;
  pages?: readonly PageEntry[];
}
