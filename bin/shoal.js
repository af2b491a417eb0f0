#!/usr/bin/env -S node --
// The command that npm installs. On Windows npm starts the interpreter of the first line, so that cannot be the shell of bin/shoal.
// Without `--`, Node.js would read the file of Shoal's --env-file, and obey the NODE_OPTIONS in it.
const launcher = __filename.slice(0, -'.js'.length);

/** Replaces this process with bin/shoal, which has the daemon's memory settings. `process.execve` would close systemd's sockets. */
function execLauncher() {
  const bundled = `${__dirname}/../dist/bundle/koffi-${process.arch}.node`;
  const koffi = require('node:fs').existsSync(bundled) ? bundled : `@koromix/koffi-linux-${process.arch}`;
  const libc = require(koffi).load(null);
  const fcntl = libc.func('int fcntl(int, int, int)');
  const F_SETFD = 2;
  for (let fd = 0; fd < 3 + Number(process.env.LISTEN_FDS ?? 0); fd++) fcntl(fd, F_SETFD, 0); // clears close-on-exec
  libc.func('int execv(const char *, const char **)')('/bin/sh', ['sh', launcher, ...process.argv.slice(2), null]);
  throw new Error('cannot run /bin/sh');
}

if (process.platform === 'linux' && process.argv[2] === 'daemon') {
  try {
    execLauncher();
  } catch (error) {
    console.error(`WARNING: the daemon will use more memory than when ${launcher} starts it: ${error.message}`);
  }
}
// Windows would look for git, ssh and credential helpers in the project's directory first.
if (process.platform === 'win32') process.env.NoDefaultCurrentDirectoryInExePath = '1';
process.argv[1] = launcher;
require(launcher);
