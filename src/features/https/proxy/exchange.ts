import { drainLimits } from '../../../model/task/draining.js';
import type { HttpBackend } from '../../../model/types.js';
import { headerValueOf, withChanges } from './forwarded-headers.js';
import { cookieIn, type HeaderList, headerIn } from './header-lists.js';
import type { Reply, ReplySource, ResponseSink } from './reply.js';
import type { CallFailure, CallListener, TaskCall, TaskRequest } from './tasks/call.js';
import { ConnectPatience } from './tasks/connect-patience.js';
import { usesHttp2 } from './tasks/connection-pool.js';
import type { PoolClaim } from './tasks/private-pools.js';
import type { TaskEndpoint } from './tasks/task-endpoint.js';
import { hostHeaderOf } from './url-backends.js';

/** A task that has said nothing for this long, while a request waits, is probed. */
const suspect_ms = 1000;
/** For a request that still waits, such as a long poll. */
const probeAgain_ms = 10_000;
/** A task that has just started may not listen yet. */
const startGrace_ms = 10_000;
const none: readonly TaskEndpoint[] = [];

/** Gets the answer to one request from a task: chooses it, waits for it, and tries another where that is safe. */
export class Exchange implements CallListener, ReplySource {
  private endpoint: TaskEndpoint | undefined;
  private call: TaskCall | undefined;
  /** Of the task's response; 0 until it begins. */
  private status = 0;
  #responseHeaders: HeaderList | undefined;
  #claim: PoolClaim | undefined;
  private calledAt_ms = 0;
  private tried = none;
  private attempts = 0;
  private sendings = 0;
  private isWaiting = false;
  private wasHeld = false;
  /** When it last waited for a service without tasks. */
  private waitedAt_ms: number | undefined;
  private patience: ConnectPatience | undefined;
  /** All tasks have failed it once, and it tries them again. */
  private isRetrying = false;
  private awaitsContinue: boolean;
  private bodyStalledSince_ms: number | undefined;
  private readonly cookie: string | undefined;

  constructor(
    private readonly reply: Reply,
    private backend: HttpBackend,
    private readonly request: TaskRequest,
    private readonly answerChanges: Readonly<Record<string, string>> | undefined,
    private readonly sink: ResponseSink = reply,
  ) {
    this.cookie = backend.Sticky ? cookieIn(reply.request.fields.cookie as string, backend.Sticky.Name) : undefined;
    this.awaitsContinue = request.expectsContinue === true && request.body !== undefined;
    request.body?.pause().on('data', () => {
      this.bodyStalledSince_ms = undefined;
    });
  }

  attempt(now_ms: number): void {
    const { reply, request } = this;
    const { routes, backends, limits, awaited } = reply.state;
    // An update may have given the route another port since the request came. A subrequest must never go there: the task's 200 would pass for consent.
    if (!backends.get(this.backend.RouteID) && !this.sink.fail)
      this.backend = routes.get(reply.entry!.route.ID)?.Backend ?? this.backend;
    const { backend } = this;
    const balancer = backends.get(backend.RouteID);
    const { privatePools } = reply.connection;
    this.#claim = privatePools.claimOf(backend.RouteID, reply.request, request);
    const cookie = (this.#claim && privatePools.endpointOf(this.#claim)?.cookie) ?? this.cookie;
    const endpoint = this.attempts < limits.attempts ? balancer?.select(now_ms, this.tried, cookie) : undefined;
    this.isWaiting = false;
    if (endpoint) {
      this.endpoint = endpoint;
      this.calledAt_ms = now_ms;
      this.attempts += 1;
      endpoint.open += 1;
      endpoint.requests += 1;
      reply.taskID = endpoint.taskID;
      if (backend.ReplacesHost) request.authority = hostHeaderOf(backend, endpoint);
      if (this.isRetrying && this.patience) request.connect_ms = this.patience.nextTimeout_ms(now_ms);
      const pool = this.#claim ? privatePools.poolAt(endpoint, this.#claim) : endpoint.sharedPool;
      this.call = pool.call(backend.Protocol, request, this, now_ms);
    } else if (balancer?.backend.StartsOnDemand && balancer.endpoints.length === 0) {
      awaited.add(balancer.backend.ServiceID);
      this.waitedAt_ms = now_ms;
      this.hold(now_ms);
    } else if (balancer?.backend.HoldsClients && this.mayBeHeld) {
      this.hold(now_ms);
    } else if (this.waitedAt_ms !== undefined && now_ms - this.waitedAt_ms < startGrace_ms) this.wait();
    else if (this.attempts === 0) this.giveUp(503);
    else if (this.patience && now_ms < this.patience.until_ms && this.mayBeHeld) this.wait();
    else this.giveUp(this.patience?.status ?? 502);
  }

  onContinue(): void {
    if (this.awaitsContinue) this.reply.request.invite();
    this.awaitsContinue = false;
  }

  onHead(status: number, sent: HeaderList, isEnd: boolean): void {
    const { reply, backend } = this;
    const endpoint = this.endpoint!;
    const headers = this.answerChanges ? withChanges(sent, this.answerChanges) : sent;
    if (backend.Sticky && this.cookie !== endpoint.cookie) {
      const { Name, Attributes } = backend.Sticky;
      headers.push('Set-Cookie', headerValueOf(`${Name}=${endpoint.cookie}${Attributes && `; ${Attributes}`}`));
    }
    if (this.#claim) reply.connection.privatePools.recordResponse(this.#claim, status);
    endpoint.heardAt_ms = endpoint.clock.monotonic();
    endpoint.refusingSince_ms = undefined;
    // A task may begin a successful response before it reads the body.
    if (status < 300 && !isEnd) this.onContinue();
    this.awaitsContinue = false;
    if (status >= 500) endpoint.failed += 1;
    if (isEnd) this.release();
    reply.error = undefined;
    this.status = status;
    this.#responseHeaders = sent;
    this.sink.head(status, headers, isEnd, this.request.takesTrailers);
    if (reply.request.tunnel) this.call?.tunnel?.(reply.request.tunnel);
  }

  onBody(chunk: Buffer | undefined, isEnd: boolean, trailers?: HeaderList): void {
    if (isEnd) this.release();
    this.sink.body(chunk, isEnd, trailers);
  }

  onFailure(failure: CallFailure, reason: string): void {
    const { reply } = this;
    const endpoint = this.endpoint!;
    const now_ms = endpoint.clock.monotonic();
    const isUnsent = failure === 'unreachable' || failure === 'busy';
    const isRepeated = isUnsent || this.mayRepeat;
    if (!isUnsent) this.sendings += 1;
    this.updatePatience(failure, endpoint);
    // A kept connection that the task has just closed says nothing against the task.
    if (failure === 'stale' && isRepeated) {
      endpoint.requests = Math.max(0, endpoint.requests - 1);
      endpoint.sharedPool.closeIdle();
    } else {
      if (isUnsent && this.isRetrying) endpoint.requests = Math.max(0, endpoint.requests - 1);
      else if (this.status < 500 && this.status !== 101) endpoint.failed += 1;
      this.tried = [...this.tried, endpoint];
    }
    if (isUnsent || failure === 'silent') {
      endpoint.avoid(now_ms);
      reply.state.warn(
        endpoint.taskID,
        `task ${endpoint.taskID} at ${endpoint.authority} cannot be reached: ${reason}`,
      );
    }
    this.release();
    reply.error = reason;
    if (isRepeated) this.attempt(now_ms);
    else if (this.status === 0) this.giveUp(502);
    else reply.cut(reason);
  }

  pause(): void {
    this.call?.pause();
  }

  resume(): void {
    this.call?.resume();
  }

  cancel(): void {
    this.isWaiting = false;
    this.call?.abort();
    this.release();
  }

  reconsider(): void {
    if (this.isWaiting) this.reply.state.backends.retryInTurn(this.backend.RouteID, this);
    if (!this.endpoint?.isRemoved || !this.call?.isConnecting) return;
    this.cancel();
    this.attempt(this.reply.state.options.clock.monotonic());
  }

  retry(): void {
    if (this.isWaiting) this.attempt(this.reply.state.options.clock.monotonic());
  }

  check(now_ms: number): void {
    const { endpoint, reply } = this;
    if (this.call?.isConnecting === false && now_ms - this.calledAt_ms >= reply.state.limits.continue_ms)
      this.onContinue();
    if (this.isWaiting) this.reconsider();
    else if (endpoint?.isRemoved && this.#hasOutlastedDraining(endpoint, now_ms)) reply.cut('its task is stopping');
    else if (this.hasStalledBody(now_ms)) {
      this.cancel();
      reply.connection.isSpoiled = reply.request.version !== '2.0';
      this.giveUp(408);
    } else if (endpoint && now_ms - Math.max(this.calledAt_ms, endpoint.heardAt_ms) >= suspect_ms) {
      if (!this.mayLeave(endpoint, now_ms)) return;
      if (endpoint.probedAt_ms < this.calledAt_ms || now_ms - endpoint.probedAt_ms >= probeAgain_ms) endpoint.probe();
      if (endpoint.silentAt_ms < Math.max(this.calledAt_ms, endpoint.heardAt_ms)) return;
      this.call?.abort();
      this.onFailure('silent', 'its host does not respond');
    }
  }

  #hasOutlastedDraining({ server, taskID, removedAt_ms }: TaskEndpoint, now_ms: number): boolean {
    const { movedTaskIDs, backends } = this.reply.state;
    if (!this.#responseHeaders || server || movedTaskIDs.includes(taskID)) return false;
    const others = backends.get(this.backend.RouteID)?.endpoints ?? [];
    if (others.some((one) => one.taskID === taskID)) return false; // it is back in rotation
    return now_ms - removedAt_ms >= responseLimit_ms(this.status, this.#responseHeaders, others.length > 0);
  }

  private updatePatience(failure: CallFailure, endpoint: TaskEndpoint): void {
    const { backends, limits } = this.reply.state;
    if (endpoint.server || (failure !== 'busy' && failure !== 'unreachable')) {
      this.patience = undefined;
      return;
    }
    this.patience ??= new ConnectPatience(this.calledAt_ms, limits);
    if (failure === 'busy') this.patience.onTimeout();
    else this.patience.onRefusal(endpoint, backends.get(this.backend.RouteID)?.backend.HoldMilliseconds ?? 0);
  }

  private get mayRepeat(): boolean {
    return this.request.isRepeatable && this.status === 0 && this.sendings + 1 < this.reply.state.limits.sendings;
  }

  /** An overloaded task takes no connections either. So a request that cannot go to another stays until the managers have given the task up. */
  private mayLeave(endpoint: TaskEndpoint, now_ms: number): boolean {
    if (this.call?.isConnecting) return false;
    if (endpoint.isRemoved) return true;
    const canMove = this.mayRepeat && this.attempts < endpoint.limits.attempts;
    const others = canMove ? this.reply.state.backends.get(this.backend.RouteID)?.endpoints : undefined;
    return (
      others?.some((one) => one !== endpoint && one.avoidedUntil_ms <= now_ms && !this.tried.includes(one)) ?? false
    );
  }

  /** Streams in both directions, and those of gRPC, may rest for as long as they like. */
  private hasStalledBody(now_ms: number): boolean {
    const { body, hasLength } = this.request;
    const isDue = body?.readableFlowing && !body.readableEnded && this.status === 0;
    if (!isDue || (!hasLength && usesHttp2(this.backend.Protocol, this.request))) this.bodyStalledSince_ms = undefined;
    else this.bodyStalledSince_ms ??= now_ms;
    return now_ms - (this.bodyStalledSince_ms ?? now_ms) >= this.reply.state.limits.stall_ms;
  }

  /** Held requests leave half of the proxy's capacity to other services. */
  private get mayBeHeld(): boolean {
    const { total, limits } = this.reply.state;
    return this.wasHeld || total.requests <= limits.overall.requests / 2;
  }

  private hold(now_ms: number): void {
    this.wasHeld = true;
    if (now_ms - this.reply.began_ms < this.reply.state.limits.start_ms) this.wait();
    else this.giveUp(504);
  }

  private wait(): void {
    this.isWaiting = true;
    this.isRetrying ||= this.attempts > 0;
    this.tried = none;
    this.attempts = 0;
  }

  private giveUp(status: number): void {
    const maintenance = this.reply.state.routes.get(this.reply.entry?.route.ID ?? '')?.Maintenance;
    if (this.sink.fail) this.sink.fail(status);
    else if (maintenance) this.reply.showMaintenance(maintenance);
    else this.reply.say(status, undefined, withChanges([], this.answerChanges ?? {}), this.sink);
  }

  private release(): void {
    const { endpoint } = this;
    this.endpoint = this.call = undefined;
    if (endpoint) this.reply.state.backends.release(endpoint);
  }
}

const streamTypes = /^(?:text\/event-stream|multipart\/x-mixed-replace|application\/(?:grpc|x-ndjson|stream\+json))/i;

/**
 * How long a response may go on after its task has left rotation. The proxy has to end streams itself: a server that shuts down gracefully would wait
 * for them for its whole stop grace period. Any response without a length may be endless.
 */
function responseLimit_ms(status: number, headers: HeaderList, isServedByOthers: boolean): number {
  const { streams_ms, requests_ms } = isServedByOthers ? drainLimits.served : drainLimits.held;
  if (status === 101) return streams_ms;
  if (headerIn(headers, 'content-length') !== undefined) return Number.POSITIVE_INFINITY;
  return streamTypes.test(headerIn(headers, 'content-type') ?? '') ? streams_ms : requests_ms;
}
