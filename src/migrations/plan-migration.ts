import type { View } from '../store/view.js';
import { Migration } from './migration.js';
import { networkSteps } from './steps/network.js';
import { routeSteps } from './steps/routes.js';
import { serviceSteps } from './steps/services.js';
import { volumeSteps } from './steps/volumes.js';

const steps = [...networkSteps, ...serviceSteps, ...routeSteps, ...volumeSteps];

/** What brings a state of any earlier release into today's form. */
export function planMigration(view: View, time: string): Migration {
  const migration = new Migration(view, time);
  for (const step of steps) step(migration);
  return migration;
}
