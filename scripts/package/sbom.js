import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runtimeVersion as nodeVersion, serverArchitectures } from '../../dist/src/cli/packaging/runtime.js';

const readJSON = (path) => JSON.parse(readFileSync(path, 'utf8'));

/**
 * The CycloneDX software bill of materials (SBOM) of one architecture's packages. It lists what the bundler has put into the program: package-lock.json
 * also has the build tools, and dependencies that the bundle leaves out. Throws if an installed package is not the locked one.
 */
export function makeSBOM(architectureName, time_s) {
  const { name, version, description, license } = readJSON('package.json');
  const { packages: locked } = readJSON('package-lock.json');
  const bundled = readJSON('dist/bundle/packages.json');
  for (const path of bundled) {
    if (readJSON(join(path, 'package.json')).version !== locked[path]?.version)
      throw new Error(`${path} is not the version in package-lock.json: run npm ci`);
  }
  const architecture = serverArchitectures[architectureName];
  const libraries = [...bundled, `node_modules/@koromix/koffi-linux-${architecture.processor}`].map((path) =>
    npmComponent(path, locked[path]),
  );
  const components = [runtimeComponent(architecture), ...new Map(libraries.map((one) => [one.purl, one])).values()];
  const purl = `pkg:generic/${name}@${version}?arch=${architectureName}`;
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: {
      timestamp: new Date(time_s * 1000).toISOString(),
      component: { ...component('application', name, version, purl), description, licenses: [{ expression: license }] },
    },
    components,
    dependencies: [{ ref: purl, dependsOn: components.map((one) => one.purl) }],
  };
}

function component(type, name, version, purl = `pkg:generic/${name}@${version}`) {
  return { type, 'bom-ref': purl, name, version, purl };
}

const npmPurl = (name, version) => `pkg:npm/${name.replace('@', '%40')}@${version}`;

/** The hash is that of the package's archive in npm, not of the bundled files. */
function source(url, integrity) {
  const content = Buffer.from(integrity.replace('sha512-', ''), 'base64').toString('hex');
  return [{ type: 'distribution', url, hashes: [{ alg: 'SHA-512', content }] }];
}

function npmComponent(path, { version, integrity, license = readJSON(join(path, 'package.json')).license }) {
  const name = path.split('node_modules/').at(-1);
  const purl = npmPurl(name, version);
  return {
    ...component('library', name, version, purl),
    licenses: [{ expression: license }],
    externalReferences: source(purl, integrity),
  };
}

/** These entries of `process.versions` are interfaces and data, not code. */
const notLibraries = ['node', 'modules', 'napi', 'cldr', 'tz', 'unicode'];
/** Advisories of these are published under their names in npm. */
const fromNpm = ['acorn', 'amaro', 'undici'];

/** With the libraries that are built into it. This machine's build reports them: all architectures are built from the same source. */
function runtimeComponent({ package: npmName, integrity }) {
  const directory = execFileSync(process.execPath, ['scripts/shipped-node.js'], { encoding: 'utf8' }).trim();
  const versions = JSON.parse(execFileSync(join(directory, 'node'), ['-p', 'JSON.stringify(process.versions)']));
  return {
    ...component('application', 'node', nodeVersion),
    cpe: `cpe:2.3:a:nodejs:node.js:${nodeVersion}:*:*:*:*:*:*:*`,
    licenses: [{ expression: 'MIT' }],
    externalReferences: source(npmPurl(npmName, nodeVersion), integrity),
    components: Object.entries(versions)
      .filter(([name, version]) => version !== '' && !notLibraries.includes(name))
      .map(([name, version]) =>
        component('library', name, version, fromNpm.includes(name) ? npmPurl(name, version) : undefined),
      ),
  };
}
