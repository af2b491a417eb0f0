import { relativeDeviceOf } from './complete.js';
import { withoutBuildSecrets } from './convert/files.js';
import { planStack, type StackPlan } from './convert/plan.js';
import { keysWithPreStartJobs, withPreStartJobs } from './convert/pre-start.js';
import { errorIn, locate } from './document.js';
import { parseDotenv } from './dotenv.js';
import { seccompFileOf } from './environment.js';
import { ComposeError } from './errors.js';
import { variableOf } from './interpolate.js';
import { loadProject, type Restrictions } from './load.js';
import { isExternal } from './names.js';
import { isOfProfiles, noteDifference, type Project, requestedProfiles, selectProfiles } from './project.js';
import type { WrittenService } from './schema-service.js';
import type { Surroundings } from './surroundings.js';

// A compose file that comes as text has no folder and no user. What would lead out of it is refused with the way out; should a key be missed, its
// surroundings have no file and no variable but those that came with it.

export interface PastedStack {
  stack: string;
  compose: string;
  /** As in a file `.env`. */
  variables: string;
}

export interface PastedPlan {
  plan: StackPlan;
  /** The keys of all services, with those of profiles that are not enabled. */
  keys: string[];
  warnings: string[];
}

const file = 'compose.yml';
const giveVariable = 'add it to the variables';
const useClient = 'or deploy with "shoal stack deploy"';
const shownVariables_max = 10;

/** Throws `ShoalError` with key and line. */
export async function planPastedStack({ stack, compose, variables }: PastedStack): Promise<PastedPlan> {
  const warnings: string[] = [];
  const surroundings: Surroundings = {
    directory: '/',
    home: '/',
    env: Object.fromEntries(parseDotenv(variables, 'variables', {}, refuseUnset)),
    input: [],
    err: { write: (text) => warnings.push(text.trimEnd()) },
    async readFile(path) {
      if (path === `/${file}`) return Buffer.from(compose);
      throw Object.assign(new Error(`there is no file ${path}`), { code: 'ENOENT' });
    },
  };
  const loaded = await loadProject(surroundings, [file], { projectName: stack, restrictions });
  const { project, skipped } = selectProfiles(loaded, requestedProfiles(loaded));
  if (skipped.length > 0)
    warnings.push(`Skipping services of profiles that are not in the variable COMPOSE_PROFILES: ${skipped.join(', ')}`);
  if (project.name !== undefined && project.name !== stack)
    warnings.push(`Ignoring the project name ${project.name} of the file: the stack is named ${stack}`);
  const plan = await planStack(surroundings, stack, withPreStartJobs(withoutBuilds(project)));
  project.notes.print(surroundings, project.services);
  return { plan, keys: keysWithPreStartJobs(loaded), warnings };
}

function refuseUnset(variable: string): never {
  throw new ComposeError(`${variable} is not set: set it in an earlier line, or put the value in single quotes`);
}

function withoutBuilds(project: Project): Project {
  const services = [...project.services].map(([key, { build: _, ...service }]) => [key, service] as const);
  return { ...withoutBuildSecrets(project, project), services: new Map(services) };
}

const readsNoFile = (remedy: string) => `pasted text cannot refer to a file; ${remedy}, ${useClient}`;
const hasNoFolder = (path: string) =>
  `pasted text has no directory that ${path} could be relative to; write the absolute path on the node, ${useClient}`;

const restrictions: Restrictions = {
  remedy: giveVariable,

  // The client takes them as empty. Here they are more likely forgotten, with the `.env` that stayed behind.
  checkVariables(document) {
    const [first] = document.unset;
    if (first === undefined) return;
    const { keys, variable } = first;
    const others = [...new Set(document.unset.map((one) => one.variable))].slice(1, shownVariables_max);
    const nor = others.length > 0 ? `, nor ${others.length > 1 ? 'are' : 'is'} ${others.join(', ')}` : '';
    const remedy = `${giveVariable}, write \${${variable}:-DEFAULT}, or $$ for a dollar sign`;
    throw new ComposeError(`${keys.join('.')}: ${variable} is not set${nor}; ${remedy} (${locate([document], keys)})`);
  },

  checkFile(document, { include = [], services = [], jobs = [] }) {
    if (include.length > 0)
      throw errorIn([document], ['include'], readsNoFile('paste what "shoal stack config" prints'));
    for (const [name, service] of [...services, ...jobs]) {
      if (service.extends?.file !== undefined)
        throw errorIn(
          [document],
          ['services', name, 'extends', 'file'],
          readsNoFile('copy that service into the text'),
        );
    }
  },

  checkMerged(project, services) {
    const deployed = [...services]
      .filter(([, { profiles }]) => isOfProfiles({ profiles }, requestedProfiles(project)))
      .flatMap(([name, service]) => [service, ...(service.pre_start ?? [])].map((one) => [name, one] as const));
    for (const [name, service] of deployed) checkService(project, name, service);
    for (const [name, volume] of project.volumes) {
      const device = relativeDeviceOf(volume);
      if (device !== undefined)
        throw errorIn(project.documents, ['volumes', name, 'driver_opts', 'device'], hasNoFolder(device));
    }
    for (const section of ['secrets', 'configs'] as const) {
      const used = deployed.flatMap(([, service]) => service[section] ?? []);
      checkStoredFiles(project, section, new Set(used.map(({ source }) => source)));
    }
  },
};

function checkService(project: Project, name: string, service: WrittenService): void {
  const at = (key: string) => ['services', name, key];
  const refuse = (key: string, what: string) => errorIn(project.documents, at(key), what);
  if (service.env_file?.length) throw refuse('env_file', readsNoFile('write its variables under environment'));
  if (service.label_file?.length) throw refuse('label_file', readsNoFile('write its labels under labels'));
  if (service.security_opt?.some(seccompFileOf))
    throw refuse('security_opt', readsNoFile('write the profile itself, as seccomp={…}'));
  const relative = service.volumes?.find(({ type, source }) => type === 'bind' && source && !source.startsWith('/'));
  if (relative !== undefined) throw refuse('volumes', hasNoFolder(relative.source!));
  if (service.build !== undefined) {
    if (!service.image || service.pull_policy === 'build')
      throw refuse('build', `pasted text has no sources to build; name a prebuilt image under image, ${useClient}`);
    noteDifference(project, at('build'), 'nothing is built from pasted text: the image must exist');
  }
  const unset = [...(service.environment ?? [])].some(
    ([key, value]) => value === null && variableOf(project.environment, key) === undefined,
  );
  if (unset)
    noteDifference(project, at('environment'), `a name without a value stays unset, unless you ${giveVariable}`);
}

/** What no service uses is left out with a note, as by the client. */
function checkStoredFiles(project: Project, section: 'secrets' | 'configs', used: ReadonlySet<string>): void {
  for (const [name, declared] of project[section]) {
    if (isExternal(declared) || declared.driver) continue;
    const { file: path, environment: variable } = declared;
    const isUnset = variable !== undefined && variableOf(project.environment, variable) === undefined;
    if (!path && !isUnset) continue;
    const keys = [section, name, path ? 'file' : 'environment'];
    const what = path
      ? readsNoFile(`write environment: NAME and ${giveVariable}, or external: true for one that exists`)
      : `${variable} is not set; ${giveVariable}`;
    if (used.has(name)) throw errorIn(project.documents, keys, what);
    noteDifference(project, keys, `${section}.${name} is skipped because no service uses it`);
    project[section].delete(name);
  }
}
