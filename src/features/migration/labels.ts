import { ownLabel } from '../../model/labels/label-row.js';

export const migrationLabels = {
  placeholder: ownLabel('shoal.takeover.placeholder', 'service', 'A helper of a takeover'),
  secretReader: ownLabel('shoal.import.helper', 'service', 'In a Docker Swarm: reads its secrets for an import'),
};
