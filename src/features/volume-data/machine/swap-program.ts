// volume-swap FOLDER: answers each SwapRequest, a line of JSON, with one. It runs in a container that has the engine's folder of volumes.
// volume-swap inspect DIRECTORY [REPLACEMENT]: prints a DirectoryState.
// volume-swap clear DIRECTORY COPY: removes what the copy has too, and prints a DirectoryState.
// volume-swap check PATH SOURCE TOP: prints a PathState.
// volume-swap create DIRECTORY: does nothing, because the engine creates the directories that a container mounts.
// volume-swap touch NAME DIRECTORY: creates an empty file unless there is one.
// volume-swap empty PATHS_AS_JSON TOP...: prints the results of lacksFiles.
import { createInterface } from 'node:readline';
import { messageOf } from '../../../model/errors.js';
import { requireCheckedMounts } from '../copier/mount-identity.js';
import { checkPath, clearDirectory, inspectDirectory, lacksFiles, provideFile } from './inspect-directory.js';
import { swapFolders } from './swap-folders.js';

function respond(compute: () => unknown): void {
  try {
    requireCheckedMounts();
    process.stdout.write(`${JSON.stringify(compute())}\n`);
  } catch (error) {
    process.stderr.write(messageOf(error), () => process.exit(1));
  }
}

const [first = '', directory = '', other] = process.argv.slice(2);
if (first === 'inspect') respond(() => inspectDirectory(directory, other));
else if (first === 'clear') respond(() => clearDirectory(directory, other!));
else if (first === 'check') respond(() => checkPath(directory, other!, process.argv[5]!));
else if (first === 'create') respond(() => null);
else if (first === 'touch') respond(() => provideFile(`${other}/${directory}`));
else if (first === 'empty')
  respond(() => process.argv.slice(4).map((top, at) => lacksFiles(JSON.parse(directory)[at], top)));
else
  createInterface({ input: process.stdin }).on('line', (line) => respond(() => swapFolders(first, JSON.parse(line))));
