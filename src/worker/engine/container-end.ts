// An engine keeps no record of why a container ended: a server that it stops on its way down exits with 0, like a job that is done. This file
// finds out from what the engine does keep.

import { constants, uptime } from 'node:os';
import type Docker from 'dockerode';
import type { ContainerEnd } from './container.js';
import { jsonLines } from './json-lines.js';

/** An engine remembers this many events, in memory (daemon/events/events.go eventsLimit). */
const rememberedEvents_max = 256;
/** Events that happen while the request is under way push old ones out, and are not in the answer. */
const eventsInFlight_max = 128;
/** What an engine records for a container that it finds gone at its start. */
const lostExitCode = 255;

/** Times are in milliseconds since 1970, by the machine's clock. */
export interface EndEvidence {
  /** What the engine remembers of the container, the oldest first. */
  events: readonly { action: string; signal?: number; exitCode?: number }[];
  /** Whether it remembers everything since its own start. */
  hasAllEvents: boolean;
  /** Undefined: it was removed. `stopSignal`: a name or a number; '' for the default. */
  container: { exitCode: number; finishedAt: number; stopSignal: string } | undefined;
  /** A time at which the engine's present run had not begun to serve; 0 if none is known. */
  engineStartedAt: number;
  bootedAt: number;
  /** Live restore. */
  keepsContainers: boolean;
}

/** An end that nobody saw, before a restart of the engine, counts as the engine's doing: work is rather repeated than taken for done. */
export function judgeEnd(evidence: EndEvidence): ContainerEnd {
  const { container } = evidence;
  const events = eventsOfLastExit(evidence.events);
  const exitCode = events.find(({ action }) => action === 'die')?.exitCode ?? container?.exitCode;
  if (endedWithEngine(evidence, exitCode)) return { cause: 'engine', exitCode };
  // Other signals tell programs to reload, or to open their logs again.
  const endings = [constants.signals.SIGKILL, signalNumber(container?.stopSignal || 'SIGTERM')];
  const wasAsked = events.some(({ action, signal = 0 }) => action === 'stop' || endings.includes(signal));
  return { cause: wasAsked ? 'request' : 'itself', exitCode };
}

/** A container that its node has restarted has several runs. */
function eventsOfLastExit(events: EndEvidence['events']): EndEvidence['events'] {
  const actions = events.map(({ action }) => action);
  return events.slice(Math.max(0, actions.lastIndexOf('start', actions.lastIndexOf('die'))));
}

function endedWithEngine(evidence: EndEvidence, exitCode: number | undefined): boolean {
  const { container, events } = evidence;
  if (events.some(({ action }) => action === 'start')) return false; // under the engine's present run
  if (container !== undefined && container.finishedAt < evidence.bootedAt) return true;
  const isOfEarlierRun =
    evidence.hasAllEvents || (container !== undefined && container.finishedAt <= evidence.engineStartedAt);
  return isOfEarlierRun && (!evidence.keepsContainers || exitCode === lostExitCode);
}

function signalNumber(signal: string): number {
  const name = `SIG${signal.toUpperCase().replace(/^SIG/, '')}` as NodeJS.Signals;
  return Number(signal) || constants.signals[name];
}

interface PastEvent {
  Type?: string;
  Action?: string;
  Actor?: { ID?: string; Attributes?: Record<string, string> };
}

/** Calls that accept more than dockerode's types say. */
interface UntypedCalls {
  info(options: object): Promise<{ LiveRestoreEnabled?: boolean; SystemTime?: string }>;
  getEvents(options: object): Promise<NodeJS.ReadableStream>;
}

/** Throws what dockerode throws. */
export async function readEndEvidence(docker: Docker, id: string, abortSignal: AbortSignal): Promise<EndEvidence> {
  const untyped = docker as unknown as UntypedCalls;
  const found = await docker
    .getContainer(id)
    .inspect({ abortSignal })
    .catch((error: { statusCode?: number }) => {
      if (error.statusCode !== 404) throw error;
    });
  const { LiveRestoreEnabled = false, SystemTime = '' } = await untyped.info({ abortSignal });
  const now = Date.parse(SystemTime) || Date.now(); // the engine sends events until its own clock shows the time
  const all: PastEvent[] = [];
  const stream = await untyped.getEvents({ since: 1, until: ((now + 1) / 1000).toFixed(3), abortSignal });
  for await (const line of jsonLines(stream)) all.push(line as PastEvent);
  const events = all
    .filter(({ Type, Actor }) => Type === 'container' && Actor?.ID === id)
    .map(({ Action = '', Actor }) => {
      const { signal, exitCode } = Actor?.Attributes ?? {};
      return {
        action: Action,
        ...(signal && { signal: Number(signal) }),
        ...(exitCode && { exitCode: Number(exitCode) }),
      };
    });
  // The default network is created anew at each start, after containers of the run before were stopped. Some engines have none.
  const networks = await docker.listNetworks({ filters: '{"type":["builtin"]}', abortSignal });
  const createdAt = Date.parse(networks.find(({ Name }) => Name === 'bridge')?.Created ?? '');
  return {
    events,
    hasAllEvents: all.length < rememberedEvents_max - eventsInFlight_max,
    container: found
      ? {
          exitCode: found.State.ExitCode,
          finishedAt: Date.parse(found.State.FinishedAt),
          stopSignal: (found.Config as { StopSignal?: string }).StopSignal ?? '',
        }
      : undefined,
    engineStartedAt: createdAt <= now ? createdAt : 0, // else the clock was set back since
    bootedAt: now - uptime() * 1000,
    keepsContainers: LiveRestoreEnabled,
  };
}
