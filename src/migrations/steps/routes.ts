import type { MigrationStep } from '../migration.js';

export const routeSteps: readonly MigrationStep[] = [];
