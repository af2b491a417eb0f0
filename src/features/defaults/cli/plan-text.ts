import { section } from '../../../cli/base/output/section.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { defaultOf } from '../../../model/defaults/table.js';
import { defaultsVersions } from '../../../model/defaults/versions.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { describeKept } from '../describe-kept.js';
import { isUnfinished, type ServiceRestart, type SettingChange, type SettingsPlan } from '../responses.js';

const names_max = 10;

/** Empty without lines. */
export const titledList = (title: string, lines: readonly string[]): string =>
  [
    ...section(
      `\n${title}`,
      lines.map((line) => ` ${oneLine(line)}`),
    ),
    '',
  ].join('\n');

const emptyFlag = (name: string) => `--${name} ""`;

const describeChange = ({ Name, Before, After, Effect, Services }: SettingChange) => [
  `${Name}: ${Before} -> ${After}${Services.length > 0 ? `  (${abbreviatedList(Services, names_max)})` : ''}`,
  ...(Effect ? [`    ${Effect}.`] : []),
];

/** `version`: as the user has typed it. */
export function settingsPlanText(plan: SettingsPlan, version: string): string {
  const { From, To, Changes, Kept, Unconfirmed, Overridden, Restarts } = plan;
  const isUnconfirmed = ({ Name, Service }: SettingsPlan['Kept'][number]) => Unconfirmed.includes(Name) && !Service;
  return [
    `Defaults: ${From === To ? To : `${From} -> ${To}`}\n`,
    titledList('Settings that change:', Changes.flatMap(describeChange)),
    titledList(
      'Then these services restart to close their task ports, one at a time, with the same images and volumes:',
      Restarts.filter(isUnfinished).map(({ Service }) => Service),
    ),
    skippedText(Restarts, To),
    titledList(
      'Set by a flag, and left as they are:',
      Overridden.filter(({ Name, Flag }) => Name === Flag && !Changes.some((change) => change.Name === Name)).map(
        ({ Name, Value }) => `${Name} is "${Value}". To use the default: shoal swarm update ${emptyFlag(Name)}`,
      ),
    ),
    titledList('Kept, because something depends on them:', describeKept(Kept.filter((one) => !isUnconfirmed(one)))),
    titledList('Left out until you confirm them:', describeKept(Kept.filter(isUnconfirmed))),
    Unconfirmed.length > 0 ? `  When that is done, or does not apply: ${confirmCommand(plan, version)}\n` : '',
  ].join('');
}

export const confirmCommand = ({ Unconfirmed }: SettingsPlan, version: string): string =>
  `shoal swarm update --defaults ${version} --confirm ${Unconfirmed.join()}`;

export function skippedText(restarts: readonly ServiceRestart[], version: string): string {
  const skipped = restarts.filter(({ State }) => State === 'skipped');
  if (skipped.length === 0) return '';
  const caveat = defaultsVersions.some((one) => one === version && defaultOf('restart-image', one) === 'newest')
    ? ', which also deploys the newest image of its tag'
    : '';
  return titledList('Not restarted, so their task ports stay open until their next update:', [
    ...skipped.map(({ Service, Message }) => `${Service}: ${Message}.`),
    `Fix that, also in the Compose file, and repeat this command. To accept the consequence instead, run "shoal service restart SERVICE"${caveat}.`,
  ]);
}
