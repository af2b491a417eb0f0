// `npm run bench NAME [-- flags]`: one module a benchmark, each with a `run(args)`; what was measured is in bench/README.md.
const benches: Record<string, () => Promise<{ run(args: string[]): Promise<unknown> }>> = {
  api: () => import('./api/run.js'),
  backup: () => import('./backup.js'),
  builds: () => import('./builds.js'),
  cli: () => import('./cli.js'),
  converge: () => import('./converge/run.js'),
  copier: () => import('./copier.js'),
  dashboard: () => import('./dashboard.js'),
  dns: () => import('./dns.js'),
  events: () => import('./events.js'),
  exec: () => import('./exec.js'),
  far: () => import('./converge/far-apart.js'),
  fleet: () => import('./fleet/run.js'),
  git: () => import('./git.js'),
  headline: () => import('./headline.js'),
  https: () => import('./https/run.js'),
  idle: () => import('./idle.js'),
  images: () => import('./images.js'),
  lb: () => import('./load-balancing/run.js'),
  'lb-loopback': () => import('./load-balancing/loopback.js'),
  'lb-metrics': () => import('./load-balancing/request-metrics.js'),
  'lb-update': () => import('./load-balancing/endpoint-changes.js'),
  'many-services': () => import('./fleet/many-services.js'),
  memory: () => import('./memory.js'),
  move: () => import('./move.js'),
  'node-encryption': () => import('./node-encryption.js'),
  place: () => import('./placement.js'),
  'project-files': () => import('./project-files.js'),
  rebalance: () => import('./rebalance.js'),
  raft: () => import('./raft/run.js'),
  'raft-snapshot': () => import('./raft/snapshot.js'),
  release: () => import('./release.js'),
  soak: () => import('./soak/run.js'),
  takeover: () => import('./takeover.js'),
  transfer: () => import('./transfer.js'),
  updates: () => import('./updates.js'),
  upgrade: () => import('./upgrade.js'),
  'usage-history': () => import('./usage-history.js'),
};

process.env.SHOAL_ACME_DIRECTORY = 'off'; // for daemons outside a lab
const [name = '', ...args] = process.argv.slice(2);
const load = benches[name];
if (load === undefined) {
  console.error(`npm run bench NAME: ${JSON.stringify(name)} is none of ${Object.keys(benches).join(', ')}`);
  process.exitCode = 1;
} else {
  await (await load()).run(args);
}
