import { createContext } from './base/context.js';
import { runCommandLine } from './program.js';

// A closed pipe (`shoal node ls | head -1`) is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));

// Not awaited, as the bundle is CommonJS.
void runCommandLine(process.argv.slice(2), createContext).then((code) => {
  process.exitCode = code;
  // Taking Node.js down in an orderly way costs a tenth of a short command. These may have something left to do.
  const mayGoOn = process.argv.some((word) => ['daemon', 'lab', 'upgrade'].includes(word));
  const isWritten = process.stdout.writableLength === 0 && !process.stdout.errored;
  if (!mayGoOn && isWritten) process.exit();
});
