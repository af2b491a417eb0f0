// volume-swap FOLDER: answers each SwapRequest, a line of JSON, with one. It runs in a container that has the engine's folder of volumes.
import { createInterface } from 'node:readline';
import { messageOf } from '../../../model/errors.js';
import { swapFolders } from './swap-folders.js';

createInterface({ input: process.stdin }).on('line', (line) => {
  try {
    process.stdout.write(`${JSON.stringify(swapFolders(process.argv[2]!, JSON.parse(line)))}\n`);
  } catch (error) {
    process.stderr.write(messageOf(error), () => process.exit(1));
  }
});
