import type { MigrationStep } from '../migration.js';

export const serviceSteps: readonly MigrationStep[] = [];
