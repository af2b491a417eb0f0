import type { AccessToken } from '../../model/api-types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { commandForEach } from '../base/command-line/command.js';
import { inspectFormatFlag, inspectObjects } from '../base/output/inspect.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import { ago, humanDuration } from '../base/output/units.js';

interface Row {
  token: AccessToken;
  now_ms: number;
}

function expiry({ token, now_ms }: Row): string {
  const time = token.Spec?.ExpiresAt;
  if (!time) return 'Never';
  const left_ms = Date.parse(time) - now_ms;
  return left_ms > 0 ? `In ${humanDuration(left_ms).replace('About', 'about')}` : `Expired ${ago(time, now_ms)}`;
}

const listing: ListFormat<Row> = {
  table: ['ID', 'Name', 'Role', 'Stack', 'Expires', 'CreatedAt', 'Description'],
  id: ({ token }) => token.ID ?? '',
  columns: [
    { name: 'ID', header: 'ID', value: ({ token }) => token.ID ?? '' },
    { name: 'Name', header: 'NAME', value: ({ token }) => token.Spec?.Name ?? '' },
    { name: 'Role', header: 'ROLE', value: ({ token }) => token.Spec?.Role ?? '' },
    { name: 'Stack', header: 'STACK', value: ({ token }) => token.Spec?.Stack ?? '' },
    { name: 'Builds', header: 'BUILDS', value: ({ token }) => (token.Spec?.AllowsBuilds ? 'allowed' : '') },
    { name: 'Expires', header: 'EXPIRES', value: expiry },
    { name: 'CreatedAt', header: 'CREATED', value: ({ token, now_ms }) => ago(token.CreatedAt, now_ms) },
    { name: 'Description', header: 'DESCRIPTION', value: ({ token }) => token.Spec?.Description ?? '' },
  ],
};

export const tokenLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag, quietFlag],
  async run(context, values) {
    const now_ms = context.clock.now();
    const tokens = await context.client.get<AccessToken[]>('/shoal/tokens');
    const rows = tokens
      .map((token) => ({ token, now_ms }))
      .sort((a, b) => compareNames(a.token.Spec?.Name ?? '', b.token.Spec?.Name ?? ''));
    const table = [...listing.table, ...(tokens.some(({ Spec }) => Spec?.AllowsBuilds) ? ['Builds'] : [])];
    context.out.write(await formatList({ ...listing, table }, rows, values));
  },
};

export const tokenInspect: CommandSpec = {
  usage: '[OPTIONS] TOKEN [TOKEN...]',
  flags: [inspectFormatFlag],
  run: (context, values, references) =>
    inspectObjects<AccessToken>(context, values, references, {
      message: 'AccessToken',
      get: (reference) => context.client.get<AccessToken>(objectPath('shoal/tokens', reference)),
    }),
};

export const tokenRm = commandForEach('TOKEN', ({ client }, token) => client.delete(objectPath('shoal/tokens', token)));
