import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { logFilterFlags, logFilterQuery } from '../../../cli/service/log-filters.js';
import { readLogFrames } from '../../../cli/service/output/log-frames.js';
import { stdoutStream } from '../../../model/encoding/log-frames.js';

export const routeLogs: CommandSpec = {
  usage: '[OPTIONS] [SERVICE|HOSTNAME]',
  flags: logFilterFlags,
  async run(context, values, [name]) {
    const isHost = name === 'localhost' || name?.includes('.');
    const query = { ...logFilterQuery(values, context.clock.now()), [isHost ? 'host' : 'service']: name };
    const stream = await context.client.stream('/shoal/http-routes/logs', { query }).catch((cause) => {
      // An older daemon passes the request to its engine, whose errors have no code.
      if (!(cause instanceof DaemonError) || cause.status !== 404 || (cause.code && name && !isHost)) throw cause;
      throw new CliError('the daemon cannot read access logs: it needs Shoal 0.5.0 or newer', { cause });
    });
    for await (const frame of readLogFrames(stream))
      (frame.stream === stdoutStream ? context.out : context.err).write(frame.payload);
  },
};
