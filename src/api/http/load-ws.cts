/** Runs the package at the first call, as few daemons need it. CommonJS: see docs/decisions/0050-daemon-memory.md. */
function loadWS(): typeof import('ws') {
  return require('ws');
}

export = loadWS;
