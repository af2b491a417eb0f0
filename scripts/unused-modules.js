// Parts of packages that Shoal never calls. A daemon would keep their text in memory, and most are also run when their package is loaded.

/** What is imported, by the package that imports it. */
const unusedModules = {
  // The client for ssh:// engines: a unix socket is all that --engine-socket takes.
  'docker-modem': ['ssh2'],
  // For buildImage(): `shoal` builds with its own client.
  dockerode: ['./session', './buildkit', 'tar-fs', '@balena/dockerignore'],
  // For serving channelz, and for load reports (ORCA).
  '@grpc/grpc-js': ['@grpc/proto-loader'],
  // Shoal has counters, gauges and histograms in one process, which are scraped.
  'prom-client': ['./lib/defaultMetrics', './lib/pushgateway', './lib/cluster', './lib/summary'],
  // The log goes to standard error.
  winston: ['./file', './http', './stream'],
};

/**
 * A plugin of esbuild that puts a function that throws in the place of each. The build fails if one is not imported any more: a new version of its
 * package may have it under another name.
 */
export const withoutUnusedModules = {
  name: 'unused modules',
  setup({ onResolve, onLoad, onEnd }) {
    const nameOf = (path, owner) => `${path} of ${owner}`;
    const names = new Set(
      Object.entries(unusedModules).flatMap(([owner, paths]) => paths.map((path) => nameOf(path, owner))),
    );
    const notImported = new Set(names);
    onResolve({ filter: /./ }, ({ path, importer }) => {
      const name = nameOf(path, /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(importer.replaceAll('\\', '/'))?.[1]);
      if (!names.has(name)) return undefined;
      notImported.delete(name);
      return { path: name, namespace: 'unused' };
    });
    onLoad({ filter: /./, namespace: 'unused' }, ({ path }) => ({
      contents: `module.exports = function () { throw new Error('${path} is not in the bundle (scripts/unused-modules.js)'); };`,
    }));
    onEnd(() => ({
      errors: [...notImported].map((name) => ({ text: `scripts/unused-modules.js: nothing imports ${name}` })),
    }));
  },
};
