import type { ClusterFlags } from '../../cli/base/command-line/cluster-flags.js';
import { listFlag } from '../../cli/base/command-line/flag.js';
import { settingRows } from './settings.js';

const confirmFlag = listFlag(
  'confirm',
  'Change these settings although they need preparation',
  (text) => text.split(',').map((name) => name.trim()),
  { kind: 'settings', values: settingRows().map(({ flag }) => flag!), isShoalOnly: true },
);

export const settingsFlags: ClusterFlags = {
  flags: [confirmFlag],
  requestFields: async (_context, values) => ({ Confirm: values.get(confirmFlag)?.flat() }),
};
