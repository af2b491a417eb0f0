import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { NodeUsageCharts, ServiceUsageCharts } from './panel/usage-charts.js';
import './panel/charts.css';

export const usagePanels: FeaturePanels = { Service: ServiceUsageCharts, Node: NodeUsageCharts };
