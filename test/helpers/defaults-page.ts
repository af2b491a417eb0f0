import { posix } from 'node:path';
import { defaultOf, type SettingName, settingNames, settingTable } from '../../src/model/defaults/table.js';
import { type DefaultsVersion, defaultsVersions, newestDefaults } from '../../src/model/defaults/versions.js';
import { rowsOn } from '../../src/model/labels/label-table.js';

function line(name: SettingName, before: DefaultsVersion, version: DefaultsVersion): string {
  const { label, effect } = settingTable[name];
  const row = rowsOn('cluster').find((one) => one.name === label);
  const title = row?.setting === name ? `[\`${name}\`](${posix.join('../guide', row.guide!)})` : `\`${name}\``;
  const value = defaultOf(name, version);
  const text = value === defaultOf(name) ? effect.replace(/"([^"]+)"|(--[a-z-]+)/g, '`$1$2`') : 'Changed again later';
  return `| ${title} | \`${defaultOf(name, before)}\` | \`${value}\` | ${text} | ${row ? `\`--${row.flag}\`` : ''} |`;
}

function changesOf(version: DefaultsVersion, before: DefaultsVersion): string {
  const changed = settingNames.filter((name) => defaultOf(name, version) !== defaultOf(name, before));
  return `## Defaults of ${version}

| Setting | Before | From ${version} | Effect | Overridden by |
|---|---|---|---|---|
${changed.map((name) => line(name, before, version)).join('\n')}`;
}

/** docs/reference/defaults.md */
export function defaultsPage(): string {
  const sections = defaultsVersions.slice(1).map((version, at) => changesOf(version, defaultsVersions[at]!));
  return `# Defaults versions

Generated from the code by \`npm run docs\`.

A cluster keeps the defaults of the version that created it, through upgrades and restores, until you [adopt newer ones](../guide/upgrade.md#adopt-the-new-defaults).
New clusters get ${newestDefaults}, or the version that you give to \`shoal swarm init --defaults\`. Clusters of 0.2 have the defaults of 0.3.

\`shoal swarm settings\` shows what is in effect. A flag overrides the default until you give it an empty value, as in \`shoal swarm update --log-rotation ""\`.

${sections.reverse().join('\n\n')}

## Values that are kept

If a service depends on the present value of a setting, it keeps that value when you change the setting, by \`--defaults\` or by its flag:

| Change | Kept for a service |
|---|---|
| \`http-default-port\` | With a route that has no port label, unless its port is known to stay the same, or to be wrong |
| \`http-internal-dns\` to \`on\` | With an IP allow list on a route |
| \`volume-anonymous\` to \`discard\` | Whose anonymous volumes are kept |
| \`volume-backup-timeout\` | Whose last good backup, or the running one, has taken longer than the new timeout |
| \`on-listen-timeout\` to \`fail\` | That is known to need longer than its \`--listen-timeout\` |

The exception belongs to the service's name. It ends when \`--defaults\` finds that its cause is gone, or with \`shoal swarm update --confirm SETTING\`.
While a manager is older than 0.5.0, a change that needs an exception is refused.

Managers cannot see what depends on the following settings. \`--defaults\` leaves them out until you name them with \`--confirm\`. Their own flags need it too; with defaults before 0.5, they only warn.

| Setting | Left out if the cluster has | Check first |
|---|---|---|
| \`firewall-match\` | Services | Your own rules in \`DOCKER-USER\` |
| \`http-proxy-subnet\` | HTTP routes | The trusted proxies of your applications. A subnet that a node or network uses is refused |
| \`http-internal-dns\` to \`off\` | HTTP routes | Whether containers reach their hostnames by external DNS |
| \`volume-on-loss\` to \`start-empty\` | Tasks that wait for data | Whether you can give that data up |
| \`outbound-proxy\` | ACME certificates, receivers, S3 backups, image checks or an external CA | The daemons' \`HTTP_PROXY\`, \`HTTPS_PROXY\` and \`NO_PROXY\` |

## Restarts

Only \`task-ports\` needs a restart, and only of tasks whose ports are open. \`log-rotation\` reaches a service with its next update.

The leader restarts one service at a time, by that service's update settings, and continues if you interrupt the command. A restart keeps the image and the rollback
target. As in any update, established connections are drained, and files outside of volumes are lost. If a restart fails, or makes no progress for ten minutes beyond the service's own timeouts, no further service is restarted, and the
command exits with 1.

A service is named and left running if it, or a service that would restart with it:

- has an anonymous volume that is not kept;
- mounts a host path, and could start on another node;
- has an image that is not [pinned](images.md#image-resolution);
- would refuse clients: it has a port in host mode, a node runs 0.3.0, or all its tasks stop together and it has a UDP port or is known to need longer than its connection hold;
- is a job, is being updated, is not fully up, or runs on a node that accepts no new tasks.
`;
}
