// Preloaded into Node.js under Wine. Debian has no Git for Windows, and Wine gives a Linux program no pipes, so `spawnSync` asks wine.ts through files.
const fs = process.getBuiltinModule('node:fs');
const childProcess = process.getBuiltinModule('node:child_process');
const original = childProcess.spawnSync;

function spawnSync(program: string, args: string[], options: object) {
  if (program !== 'git') return original(program, args, options);
  fs.writeFileSync('C:/git/writing', JSON.stringify(args));
  fs.renameSync('C:/git/writing', 'C:/git/request');
  while (fs.existsSync('C:/git/request')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  return JSON.parse(fs.readFileSync('C:/git/response', 'utf8'));
}

Object.assign(childProcess, { spawnSync });
