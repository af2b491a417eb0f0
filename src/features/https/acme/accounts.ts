import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { AcmeOutcome, AcmeSettings, AcmeSteps } from '../../../model/certificates/acme-steps.js';
import type { AcmeAccount, HttpKeys, OperationInit } from '../../../model/types.js';
import { nextAttempt_ms } from './attempts.js';

/** What the orders of one plan ask of accounts. */
export interface AccountNeeds {
  /** Settings whose account is to be registered or updated. */
  unregistered: Set<AcmeSettings>;
  lost: NonNullable<AcmeOutcome['lostAccount']>[];
}

/** Resolvers share no account: each may have its own contact and external account binding. */
export const acmeAccountOf = (
  { Accounts }: HttpKeys,
  { directory, resolver }: Pick<AcmeSettings, 'directory' | 'resolver'>,
) => Accounts.find(({ Directory, Resolver = '' }) => Directory === directory && Resolver === resolver);

/** Registers accounts, one at a time: all are in one stored object. */
export class AccountPlanner {
  readonly steps = new RunningSteps<{ account: AcmeAccount; wait_ms?: undefined }>();

  constructor(
    private readonly acme: AcmeSteps,
    private readonly now: () => number,
  ) {}

  plan(keys: HttpKeys, { unregistered, lost }: AccountNeeds, hasCome: (time_ms: number) => boolean): OperationInit[] {
    const version = keys.Version?.Index ?? 0;
    const replace = (former: AcmeAccount | undefined, ...next: AcmeAccount[]): OperationInit[] => {
      const Accounts = [...keys.Accounts.filter((one) => one !== former), ...next];
      return [updateIfUnchanged('HttpKeys', { ...keys, Accounts })];
    };
    for (const { url, isDeactivated } of lost) {
      const account = keys.Accounts.find(({ URL }) => URL === url);
      // A CA never takes the key of a deactivated account again.
      if (account) return isDeactivated ? replace(account) : replace(account, { ...account, URL: '' });
    }
    if (this.steps.isRunning(keys.ID)) return [];
    const next = this.steps.outcome(keys.ID, version)?.account;
    if (next) return replace(acmeAccountOf(keys, { directory: next.Directory, resolver: next.Resolver ?? '' }), next);
    for (const settings of unregistered) {
      const account = acmeAccountOf(keys, settings);
      if (account && !hasCome(nextAttempt_ms(account, settings))) continue;
      const step = async () => ({ account: await this.acme.register(account, { settings, now: this.now }) });
      this.steps.start(keys.ID, version, this.now, step);
      break;
    }
    return [];
  }
}
