// Checks of a service's labels that need a package, which the table of labels must not load: one line a feature. Most need none.

export { validateSchedule } from './schedules/validation.js';
export { validateBackupTimes } from './volume-data/backups/validation.js';
