import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerInputs, ControllerPlan } from '../../../manager/controllers/controller.js';
import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import type { AcmeOutcome, AcmeSettings, AcmeSteps } from '../../../model/certificates/acme-steps.js';
import { twoThirdsOf } from '../../../model/certificates/pem.js';
import { isRehearsal } from '../../../model/recovery.js';
import type {
  AcmeOrder,
  HttpCertificate,
  HttpKeys,
  OperationInit,
  Service,
  WantedCertificate,
} from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { httpKeysOf } from '../certificates/served.js';
import { certificateID, wantedCertificates } from '../certificates/wanted.js';
import { type AccountNeeds, AccountPlanner, acmeAccountOf } from './accounts.js';
import {
  attemptDelay_ms,
  challengeRecordName,
  hour_ms,
  minute_ms,
  nextAttempt_ms,
  orderMethod,
  stored_ms,
  storedTime,
  withoutOrder,
} from './attempts.js';
import { countsUntil_ms, OrderQuota } from './order-quota.js';
import { nodeAddresses, unansweredBy } from './proxies.js';
import { acmeSettings, chooseResolver, resolverSourceOf } from './settings.js';

/** Orders that wait for another attempt, or for their name to lead here, do not count. */
const orders_max = 10;
const routeKinds = ['Service', 'Cluster', 'Secret', 'Config'];
const operations_max = 200;
/** Proxies report a challenge within a moment. */
const proxiesPatience_ms = 15_000;
const day_ms = 24 * hour_ms;
const needsProvider =
  'the DNS-01 challenge, which wildcards require, needs a DNS provider. Set --acme-dns-provider, or start the daemons of all managers with --acme-dns-command';

export function createAcmeController({ acme }: ControllerInputs): Controller | undefined {
  return acme && new AcmeController(acme);
}

/** What one plan works with. */
interface Round {
  view: View;
  now: number;
  keys: HttpKeys;
  orders: number;
  /** Those of `dnsLockOf` that orders hold. */
  dnsLocks: Set<string | undefined>;
  accounts: AccountNeeds;
  quota: OrderQuota;
  /** Whether the time has come; if not, the controller is woken then. */
  hasCome(time_ms: number): boolean;
}

/**
 * Orders and renews the certificates that routes want from an ACME authority. A plan starts steps from the stored state, and a later plan stores
 * their outcome. So nothing is acted on that a new leader would not know.
 */
class AcmeController implements Controller {
  readonly name = 'acme';
  readonly isPeriodic = true;
  readonly #steps = new RunningSteps<AcmeOutcome>();
  readonly #accounts: AccountPlanner;
  /** Since when each challenge waits for proxies. */
  readonly #unansweredSince = new WeakMap<HttpCertificate, number>();
  /** By name: its settings, or why it cannot be ordered. */
  #wanted: ReadonlyMap<string, AcmeSettings | string> | undefined;
  #awaitsProxies = false;
  #planned_ms = 0;
  /** While steps run it is behind by `poll_ms` at most. */
  readonly #now = () => this.#planned_ms;

  constructor(private readonly acme: AcmeSteps) {
    this.#accounts = new AccountPlanner(acme, this.#now);
  }

  concerns({ kind, id, before, after }: Change, view: View): boolean {
    if (kind === 'Service' && (before as Service | undefined)?.Spec === (after as Service | undefined)?.Spec)
      return false;
    // Whether a name needs its own certificate depends on the wildcard's.
    if (routeKinds.includes(kind) || id.includes('*')) this.#wanted = undefined;
    if (view.count('HttpKeys') === 0) return false;
    if (kind === 'Node') return this.#awaitsProxies;
    return routeKinds.includes(kind) || kind === 'HttpKeys' || kind === 'HttpCertificate';
  }

  plan(view: View, now: number): ControllerPlan {
    const keys = httpKeysOf(view);
    if (keys === undefined || isRehearsal(view.cluster())) return { transactions: [] };
    this.#planned_ms = now;
    this.#awaitsProxies = false;
    this.#wanted ??= this.#readWanted(view);
    const wanted = this.#wanted;
    const certificates = [...view.list('HttpCertificate')].filter(({ Issuer }) => Issuer === 'acme');
    if (certificates.length + wanted.size === 0) return { transactions: [] };
    const isPlacing = ({ ID, Version }: HttpCertificate) =>
      this.#steps.isRunning(ID) || this.#steps.outcome(ID, Version?.Index) !== undefined;
    const active = certificates.filter((one) => isActive(one, now) || (!one.Order && isPlacing(one)));
    let wakeAt = Number.POSITIVE_INFINITY;
    const round: Round = {
      view,
      now,
      keys,
      orders: active.length,
      dnsLocks: new Set(active.map(({ Name }) => dnsLockOf(Name, wanted.get(Name)))),
      accounts: { unregistered: new Set(), lost: [] },
      quota: new OrderQuota(view, certificates, now),
      hasCome(time_ms) {
        if (time_ms > now) wakeAt = Math.min(wakeAt, time_ms);
        return time_ms <= now;
      },
    };
    // A limit may be the whole account's. So an order that has met one keeps its place for a while, and few others run into it.
    for (const { Hold, UpdatedAt } of certificates)
      if (Hold && !round.hasCome(Math.min(stored_ms(UpdatedAt) + minute_ms, stored_ms(Hold.Until)))) round.orders++;
    const operations: OperationInit[] = [];
    for (const Name of wanted.keys()) {
      const ID = certificateID('acme', Name);
      if (view.get('HttpCertificate', ID)) continue;
      operations.push({
        Action: 'create',
        HttpCertificate: { ID, Name, Issuer: 'acme', ...round.quota.chargeFor(Name) },
      });
    }
    // What expires first is served first.
    for (const certificate of certificates.sort((a, b) => urgency(a) - urgency(b))) {
      const same = { ID: certificate.ID, ExpectedVersion: certificate.Version?.Index ?? 0 };
      const change = this.#next(certificate, wanted.get(certificate.Name), round);
      if (change === 'remove') operations.push({ Action: 'remove', Kind: 'HttpCertificate', ...same });
      else if (change !== undefined && changes(certificate, change))
        operations.push({ Action: 'update', ...same, HttpCertificate: { ...certificate, ...change } });
    }
    operations.unshift(...this.#accounts.plan(keys, round.accounts, round.hasCome));
    this.#steps.keepOnly((id) => view.get('HttpCertificate', id) !== undefined);
    if (this.#steps.areRunning || this.#accounts.steps.areRunning) round.hasCome(now + RunningSteps.poll_ms);
    const Operations = operations.slice(0, operations_max);
    return {
      transactions:
        Operations.length > 0 ? [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }] : [],
      wakeAt: Number.isFinite(wakeAt) ? wakeAt : undefined,
    };
  }

  #readWanted(view: View): Map<string, AcmeSettings | string> {
    const source = resolverSourceOf(view);
    const known = new Map<string, AcmeSettings | string>();
    const settingsOf = (wanted: WantedCertificate) => {
      const choice = chooseResolver(source.labels, wanted);
      const settings = known.getOrInsertComputed(JSON.stringify(choice), () =>
        acmeSettings(source, choice, this.acme.defaultDirectory),
      );
      const needsCommand = typeof settings !== 'string' && settings.challenge === 'dns-01' && !settings.provider;
      return needsCommand && !this.acme.canChangeDNS ? needsProvider : settings;
    };
    return new Map(
      wantedCertificates(view).flatMap((one) => (one.Issuer === 'acme' ? [[one.Name, settingsOf(one)]] : [])),
    );
  }

  /** What to store about the certificate. If nothing, its next step may be started. */
  #next(
    certificate: HttpCertificate,
    settings: AcmeSettings | string | undefined,
    round: Round,
  ): Partial<HttpCertificate> | 'remove' | undefined {
    const { ID, Name, Order, Record } = certificate;
    if (this.#steps.isRunning(ID)) return undefined;
    const outcome = this.#steps.outcome(ID, certificate.Version?.Index);
    if (outcome?.lostAccount) round.accounts.lost.push(outcome.lostAccount);
    if (outcome?.change && changes(certificate, outcome.change)) return outcome.change;
    const start = (step: (waits: number) => Promise<AcmeOutcome>) =>
      this.#steps.start(ID, certificate.Version?.Index, this.#now, step);
    const notBefore_ms = this.#steps.settle(ID);

    if (Record && !Order) {
      start(() => this.acme.removeRecord(certificate));
      return undefined;
    }
    if (settings === undefined) {
      if (Order) return withoutOrder;
      // Until then a route that comes back gets the same certificate, or the same wait.
      return round.hasCome(
        Math.max(
          stored_ms(certificate.NotAfter),
          stored_ms(certificate.NextAttemptAt),
          stored_ms(certificate.Hold?.Until),
          countsUntil_ms(certificate),
          certificate.Failures > 0 ? stored_ms(certificate.UpdatedAt) + hour_ms : 0, // CAs limit failures per hour
        ),
      )
        ? 'remove'
        : undefined;
    }
    if (typeof settings === 'string') {
      // Written again daily: by the time of its last change, `wantedCertificates` knows that a wildcard is running out.
      const isStale = certificate.ChainPEM !== '' && round.hasCome(stored_ms(certificate.RenewalCheckAt));
      const recheck = isStale && { RenewalCheckAt: storedTime(round.now + day_ms) };
      return { Err: settings, ...recheck, ...(Order && abandonOrder(certificate, round.now)) };
    }
    const admission = round.quota.admit(certificate, round.hasCome);
    if (admission) return admission;
    const input = { settings, now: this.#now };
    const isDue = round.hasCome(due_ms(certificate, settings));
    if (Order && !isDue) return withoutOrder;
    if (Order && !isOrderFor(Order, settings)) return abandonOrder(certificate, round.now);
    if (!isDue) {
      if (certificate.Err !== '') return { Err: '' };
      if (round.hasCome(stored_ms(certificate.RenewalCheckAt))) start(() => this.acme.checkRenewal(certificate, input));
      return undefined;
    }
    if (!round.hasCome(Math.max(nextAttempt_ms(certificate, settings), notBefore_ms))) return undefined;
    const account = acmeAccountOf(round.keys, settings);
    if (!account?.URL || account.Email !== settings.email) {
      round.accounts.unregistered.add(settings);
      return account?.Err ? { Err: account.Err } : undefined;
    }
    const unanswered = certificate.Challenge ? unansweredBy(round.view, certificate.Challenge) : '';
    if (unanswered !== '') {
      this.#awaitsProxies = true;
      const since_ms = this.#unansweredSince.getOrInsert(certificate, round.now);
      return round.hasCome(since_ms + proxiesPatience_ms) ? { Err: unanswered } : undefined;
    }
    const lock = dnsLockOf(Name, settings);
    if (!Order && (round.orders >= orders_max || (lock && round.dnsLocks.has(lock)))) return undefined;
    const isStarted = start((waits) =>
      this.acme.order(certificate, { ...input, account, waits, nodeAddresses: nodeAddresses(round.view) }),
    );
    if (isStarted && !Order) round.orders++;
    if (isStarted) round.dnsLocks.add(lock);
    return undefined;
  }
}

/** Orders with the same lock take turns: many providers rewrite the whole zone, or keep one TXT record for a name. */
function dnsLockOf(name: string, settings: AcmeSettings | string | undefined): string | undefined {
  if (typeof settings !== 'object' || settings.challenge !== 'dns-01') return undefined;
  return settings.provider?.code ?? challengeRecordName(name);
}

const isOrderFor = ({ Directory, Method }: AcmeOrder, settings: AcmeSettings) =>
  Directory === settings.directory && (Method ? Method === orderMethod(settings) : !settings.provider);

/** It counts as an attempt, or a route could cause one order after another by its labels. A change of the cluster's settings ends the wait. */
function abandonOrder({ Failures }: HttpCertificate, now: number): Partial<HttpCertificate> {
  return { ...withoutOrder, Failures: Failures + 1, NextAttemptAt: storedTime(now + attemptDelay_ms(Failures + 1)) };
}

/** When a certificate is to be ordered. One of another directory, such as for staging, is replaced early; an imported one is not. */
function due_ms(certificate: HttpCertificate, { directory, resolver }: AcmeSettings): number {
  const { ChainPEM, Directory, Resolver = '', RenewAt, NotBefore } = certificate;
  if (ChainPEM === '') return 0;
  const renewal_ms = stored_ms(RenewAt || twoThirdsOf(certificate));
  if (Directory === '' || Directory === directory) return renewal_ms;
  // A route that switches between resolvers stays below Let's Encrypt's five certificates a week for one name.
  return Resolver === resolver ? 0 : Math.min(renewal_ms, stored_ms(NotBefore) + day_ms);
}

const awaitsSelfCheck = ({ Stage, Finding }: AcmeOrder) => Stage === 'offered' && Finding !== '';

const isActive = ({ Order, NextAttemptAt }: HttpCertificate, now: number) =>
  Order && !awaitsSelfCheck(Order) && stored_ms(NextAttemptAt) <= now;

/** Orders under way, then renewals by expiry, then first certificates, then names that do not lead here, whose checks may be slow. */
function urgency({ Order, NotAfter }: HttpCertificate): number {
  if (Order) return awaitsSelfCheck(Order) ? Number.MAX_SAFE_INTEGER : 0;
  return stored_ms(NotAfter) || Number.MAX_SAFE_INTEGER - 1;
}

function changes(certificate: HttpCertificate, change: Partial<HttpCertificate>): boolean {
  return Object.entries(change).some(
    ([field, value]) => !isDeepStrictEqual(certificate[field as keyof HttpCertificate] ?? null, value),
  );
}
