const { spawnSync } = require('node:child_process');
const { existsSync, rmSync, writeFileSync } = require('node:fs');

// npm only warns of `engines`. If this script fails, it keeps the installed version, which a running daemon needs for its next start.
const required = require('../package.json').engines.node.slice('>='.length);
if (Number.parseInt(process.versions.node, 10) < Number(required)) {
  console.error(`shoal: Node.js ${required} or newer is required, but ${process.execPath} is ${process.version}`);
  process.exit(1);
}

// The first line of shoal.js needs `env -S`, which BusyBox lacks, as on Alpine Linux. There, npm's command becomes a shell script.
const isCheckout = existsSync(`${__dirname}/../src`);
if (!isCheckout && process.platform !== 'win32' && spawnSync('/usr/bin/env', ['-S', 'true']).status !== 0) {
  const command = `${__dirname}/shoal.js`;
  rmSync(command); // it may be a hard link into a package manager's cache
  writeFileSync(command, '#!/bin/sh\nexec sh "$(dirname "$(readlink -f "$0")")/shoal" "$@"\n', { mode: 0o755 });
}
