/** Runs the package at the first call, as few daemons need it. CommonJS: see docs/decisions/0050-daemon-memory.md. */
function loadYAML(): typeof import('yaml') {
  return require('yaml');
}

export = loadYAML;
