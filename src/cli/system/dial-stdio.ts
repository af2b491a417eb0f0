import type { CommandSpec } from '../base/command-line/command.js';

/** What `-H ssh://…` runs on the other machine: standard input and output become one connection to the daemon. */
export const dialStdio: CommandSpec = {
  usage: '',
  flags: [],
  async run({ client, input, out }) {
    const connection = await client.connect();
    // The daemon may answer, and close the connection, before it has read all: its answer counts.
    connection.on('error', () => {});
    input.pipe(connection).pipe(out, { end: false });
    await new Promise((resolve) => connection.once('end', resolve).once('close', resolve));
    input.destroy();
  },
};
