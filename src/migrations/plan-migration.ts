import { newestLevel } from '../model/feature-level.js';
import type { View } from '../store/view.js';
import { Migration } from './migration.js';
import { networkSteps } from './steps/network.js';
import { routeSteps } from './steps/routes.js';
import { serviceSteps } from './steps/services.js';
import { adoptDefaults } from './steps/settings.js';
import { volumeSteps } from './steps/volumes.js';

const steps = [...networkSteps, ...serviceSteps, ...routeSteps, ...volumeSteps];

/** Whether an earlier release may have written the state, or may still do so. */
export const mayNeedMigration = (view: View): boolean => (view.cluster()?.FeatureLevel ?? newestLevel) < newestLevel;

/** What brings such a state into today's form, at the previous feature level or the newest one. `time`: RFC 3339. */
export function planMigration(view: View, time: string, level = newestLevel): Migration {
  const migration = new Migration(view, time);
  for (const step of steps) step(migration);
  adoptDefaults(migration, level);
  return migration;
}
