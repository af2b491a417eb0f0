import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { logFilterFlags, logFilterQuery } from '../../../cli/service/log-filters.js';
import { readLogFrames } from '../../../cli/service/output/log-frames.js';
import { stdoutStream } from '../../../model/encoding/log-frames.js';

export const routeLogs: CommandSpec = {
  usage: '[OPTIONS] [SERVICE|HOSTNAME]',
  flags: logFilterFlags,
  async run(context, values, [name]) {
    const isHost = name === 'localhost' || name?.includes('.');
    const query = { ...logFilterQuery(values, context.clock.now()), [isHost ? 'host' : 'service']: name };
    const stream = await context.client.stream('/shoal/http-routes/logs', { query });
    for await (const frame of readLogFrames(stream))
      (frame.stream === stdoutStream ? context.out : context.err).write(frame.payload);
  },
};
