import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { hasOldDefault } from '../../model/defaults/settings.js';
import { defaultOf } from '../../model/defaults/table.js';
import type { DefaultsVersion } from '../../model/defaults/versions.js';
import { isEnabled } from '../../model/feature-level.js';
import type {} from './problem-codes.js';

const effects = [
  { name: 'log-rotation', effect: 'rotate task logs' },
  { name: 'image-expiry', effect: 'remove the images that it pulled' },
] as const;

export const diskStatus: FeatureStatus = {
  /** Until the owner of an upgraded cluster has chosen either way. */
  notices(view) {
    const cluster = view.cluster();
    const open = effects.filter(({ name }) => hasOldDefault(name, cluster));
    if (!cluster || !isEnabled('disk-usage', cluster) || open.length === 0) return [];
    const command = (version?: DefaultsVersion) => {
      const flags = open.map(({ name }) => `--${name} ${defaultOf(name, version)}`);
      return `shoal swarm update ${flags.join(' ')}`;
    };
    const notice = newProblem('disk-use-unlimited', '', {
      Severity: 'warning',
      Message: `This cluster does not ${open.map(({ effect }) => effect).join(', or ')}`,
      Details: 'It has kept the defaults of an earlier version, with which disks fill up.',
      Remedy: 'Use the defaults of new clusters. No task is restarted.',
      Command: command(),
    });
    return [
      {
        ...notice,
        Alternatives: [{ Remedy: 'Keep the earlier defaults, and hide this note.', Command: command('0.3') }],
      },
    ];
  },
};
