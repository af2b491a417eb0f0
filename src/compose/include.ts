import { withAbsoluteDevices } from './complete.js';
import { withInherited } from './environment.js';
import { withAbsolutePaths } from './extends.js';
import { type Environment, variableOf } from './interpolate.js';
import { resolveProjectPath } from './project.js';
import type { ComposeFileObject, Model } from './schema.js';
import type { WrittenService } from './schema-service.js';
import type { Folders } from './surroundings.js';

/** What relative paths and variables of a file refer to. */
export interface Scope extends Folders {
  environment: Environment;
}

/** An included project, so that it means the same within the scope of the one that includes it. Compose fills in env files of services, and arguments of builds, in that scope only. */
export function withinScope(model: Model, own: Scope, outer: Scope): Model {
  const { directory, environment } = own;
  const isElsewhere = directory !== outer.directory;
  const withDefaults = (written: WrittenService): WrittenService => {
    const { build, environment: variables, pre_start: steps } = written;
    return {
      ...written,
      ...(variables && { environment: withInherited(variables, environment) }),
      ...(steps && { pre_start: steps.map(withDefaults) }),
      ...(build && { build: { context: '.', ...build } }),
    };
  };
  const service = (written: WrittenService) =>
    isElsewhere ? withAbsolutePaths(withDefaults(written), own) : withDefaults(written);
  const stored = (declared: ComposeFileObject): ComposeFileObject => {
    const { environment: variable = '', ...others } = declared;
    const content = variableOf(environment, variable);
    if (content !== undefined && content !== variableOf(outer.environment, variable)) return { ...others, content };
    return declared.file && isElsewhere ? { ...declared, file: resolveProjectPath(declared.file, own) } : declared;
  };
  const each = <T>(objects: ReadonlyMap<string, T>, convert: (object: T) => T) =>
    new Map([...objects].map(([name, object]) => [name, convert(object)]));
  return {
    ...model,
    services: each(model.services, service),
    jobs: each(model.jobs, service),
    volumes: withAbsoluteDevices(model.volumes, own),
    secrets: each(model.secrets, stored),
    configs: each(model.configs, stored),
  };
}
