import type { MigrationStep } from '../migration.js';

export const networkSteps: readonly MigrationStep[] = [];
