import { once } from 'node:events';
import type { Clock } from '../../model/async/clock.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { ShoalError } from '../../model/errors.js';
import type { LogBatchLine, LogRequest, NodeLogsHandlers } from '../../model/types.js';
import { grpcStatusOf } from '../../security/grpc-calls.js';
import type { EngineAccess } from '../../worker/engine/engine-requests.js';
import { localEngineGet, searchContainerLog } from '../../worker/logs/container-log.js';
import { LogSearch, wholeLog } from '../../worker/logs/log-search.js';
import { type LogOrigin, logAge_ms_max } from '../../worker/logs/retention.js';
import { searchArchive } from '../../worker/logs/search-archive.js';
import type { StoredLogs } from '../../worker/logs/stored-logs.js';
import type { TaskArchiver, TaskFilter } from './task-archiver.js';

interface LogSources extends StoredLogs {
  archiver: TaskArchiver;
  engine: Pick<EngineAccess, 'socketPath'>;
  clock: Clock;
}

/** So many of the longest lines fit into a gRPC message. */
const linesOfBatch_max = 200;
/** Managers know the last stack of a removed service only while its name is reserved. That is as long as logs last, but its tasks end a little after the removal. */
const inheritedAge_ms_max = logAge_ms_max - 3_600_000;

/** See proto/logs.proto. */
export function nodeLogHandlers(sources: LogSources): NodeLogsHandlers {
  return {
    async Read(call) {
      const abort = new AbortController();
      const { signal } = abort;
      call.once('cancelled', () => abort.abort());
      try {
        for await (const batch of readLog(sources, call.request, signal)) {
          for (let at = 0; at < batch.length; at += linesOfBatch_max) {
            const Lines = batch.slice(at, at + linesOfBatch_max).map(batchLine);
            if (!call.write({ Lines })) await once(call, 'drain', { signal });
          }
        }
        call.end();
      } catch (error) {
        if (!signal.aborted) call.emit('error', grpcStatusOf(error));
      } finally {
        abort.abort();
      }
    },
  };
}

async function* readLog(sources: LogSources, request: LogRequest, signal: AbortSignal): LogBatches {
  const { archive, access, archiver, engine, clock } = sources;
  const { Selection, Container, Access, Tasks } = request;
  const search = new LogSearch(Selection ?? wholeLog, clock, signal);
  if (Container)
    return yield* searchContainerLog(localEngineGet(engine.socketPath(), clock, signal), Container, search);
  if (Access) return yield* access.read(Access, search);
  if (!Tasks) throw new ShoalError('not-supported', 'the request names no log that this node knows');
  const skipped = new Set(Tasks.SkippedTaskIDs);
  const includes: TaskFilter = ({ serviceID, stackKey, taskID }) =>
    (serviceID === Tasks.ServiceID || (Tasks.StackKey !== '' && stackKey === Tasks.StackKey)) &&
    !Tasks.SkippedServiceIDs.includes(serviceID) &&
    (Tasks.TaskID ? taskID === Tasks.TaskID : !skipped.has(taskID));
  await archiver.whenCopied(includes);
  const isReadable = ({ serviceID, keptSince_ms }: LogOrigin) =>
    serviceID === Tasks.ServiceID || clock.now() - keptSince_ms < inheritedAge_ms_max;
  const segments = await archive.list((one) => one.pool !== 'access' && includes(one) && isReadable(one));
  yield* searchArchive(archive, segments, search);
}

function batchLine({ stream, timestamp, details, line, taskID = '', slot = '' }: LogMessage): LogBatchLine {
  return { Stream: stream, Timestamp: timestamp, Details: details, Text: line, TaskID: taskID, Slot: slot };
}
