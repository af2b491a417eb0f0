import type { MigrationStep } from '../migration.js';

export const volumeSteps: readonly MigrationStep[] = [];
