import { secretsInSpec } from '../../model/access/mask-output.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Config, ConfigReference, Driver, FileTarget, Secret, SecretReference, Task } from '../../model/types.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { expandTemplatedFile, type TemplatedFiles, type TemplateNode } from '../../template/index.js';

/** The part of a secret or config that determines the content of its file. */
interface TemplatedData {
  Data: Uint8Array;
  Templating: Driver | null;
}
type Render = (name: string, spec: TemplatedData | null) => Uint8Array;

/** A secret or config as the task's container gets it. */
export interface TaskFile {
  /** In the container. */
  path: string;
  data: Uint8Array;
  uid: number;
  gid: number;
  mode: number;
}

/** The secrets and configs that the managers have assigned to this node. */
export class AssignedData {
  private readonly secrets = new Map<string, Secret>();
  private readonly configs = new Map<string, Config>();

  /** Updates the assigned secrets and configs. `full` replaces all previous ones. */
  assign(full: boolean, secrets: readonly Secret[], configs: readonly Config[]): void {
    if (full) {
      this.secrets.clear();
      this.configs.clear();
    }
    for (const secret of secrets) this.secrets.set(secret.ID, secret);
    for (const config of configs) this.configs.set(config.ID, config);
  }

  remove(secretIDs: readonly string[], configIDs: readonly string[]): void {
    for (const id of secretIDs) this.secrets.delete(id);
    for (const id of configIDs) this.configs.delete(id);
  }

  /** The task's files. Templates are expanded for `node`. Throws ShoalError, naming the secret or config that the task cannot use. */
  filesOf(task: Task, node: TemplateNode): TaskFile[] {
    const container = task.Spec?.ContainerSpec;
    const render = (name: string, spec: TemplatedData | null) => this.render(task, node, name, spec);
    return [
      ...(container?.Secrets ?? []).map((reference) => this.secretFile(reference, render)),
      ...(container?.Configs ?? []).map((reference) => this.configFile(reference, render)),
    ];
  }

  /** The contents of the task's secrets, as far as the node has them, and what looks like a secret in its spec. */
  secretTextsOf({ Spec }: Task): string[] {
    const references = Spec?.ContainerSpec?.Secrets ?? [];
    const contents = references.map(({ SecretID }) => new TextDecoder().decode(this.secrets.get(SecretID)?.Spec?.Data));
    return [...contents, ...secretsInSpec(Spec?.ContainerSpec)];
  }

  private secretFile(reference: SecretReference, render: Render): TaskFile {
    const name = `secret ${reference.SecretName}`;
    const data = render(name, this.secretOf(reference).Spec);
    return taskFile(name, reference.File, reference.SecretName, '/run/secrets', data);
  }

  private configFile(reference: ConfigReference, render: Render): TaskFile {
    const name = `config ${reference.ConfigName}`;
    const config = this.configOf(reference);
    if (reference.Runtime !== null) {
      throw new ShoalError('not-supported', `${name}: Runtime is not supported: use File`);
    }
    return taskFile(name, reference.File, reference.ConfigName, '', render(name, config.Spec));
  }

  private secretOf(reference: SecretReference): Secret {
    const secret = this.secrets.get(reference.SecretID);
    if (secret === undefined) {
      throw new ShoalError('not-found', `secret ${reference.SecretName} is not assigned to this node`);
    }
    return secret;
  }

  private configOf(reference: ConfigReference): Config {
    const config = this.configs.get(reference.ConfigID);
    if (config === undefined) {
      throw new ShoalError('not-found', `config ${reference.ConfigName} is not assigned to this node`);
    }
    return config;
  }

  /** The content of a secret or config, with templates expanded. */
  private render(task: Task, node: TemplateNode, name: string, spec: TemplatedData | null): Uint8Array {
    const data = spec?.Data ?? new Uint8Array();
    if (!spec?.Templating?.Name) return data;
    if (spec.Templating.Name !== 'golang') {
      throw new ShoalError(
        'not-supported',
        `${name}: Templating.Name: ${spec.Templating.Name}: only golang is supported`,
      );
    }
    let isSecret = 'Driver' in spec; // only secrets have this field
    const payloads = this.payloadsOf(task, () => {
      isSecret = true;
    });
    try {
      return expandTemplatedFile(task, node, data, payloads);
    } catch (error) {
      const message = messageOf(error);
      // Error messages of Go templates quote the template and its values.
      const details = isSecret
        ? `${/^template: \w*:[\d:]*/.exec(message)?.[0] ?? ''} (details omitted: they may contain a secret)`
        : message;
      throw new ShoalError('invalid-argument', `expanding ${name} failed: ${details}`);
    }
  }

  /** The secrets and configs that a template may refer to: the task's own, unexpanded. `onSecret` is called when it uses a secret. */
  private payloadsOf(task: Task, onSecret: () => void): TemplatedFiles {
    const { Secrets: secrets = [], Configs: configs = [] } = task.Spec?.ContainerSpec ?? {};
    return {
      secret: (target) => {
        const reference = secrets.find(({ File: file }) => file?.Name === target);
        if (reference === undefined) throw new ShoalError('not-found', `secret target ${target} not found`);
        onSecret();
        return this.secretOf(reference).Spec?.Data ?? new Uint8Array();
      },
      config: (target) => {
        const reference = configs.find(({ File: file }) => file?.Name === target);
        if (reference === undefined) throw new ShoalError('not-found', `config target ${target} not found`);
        return this.configOf(reference).Spec?.Data ?? new Uint8Array();
      },
    };
  }
}

function taskFile(
  name: string,
  target: FileTarget | null,
  fallback: string,
  folder: string,
  data: Uint8Array,
): TaskFile {
  const path = target?.Name || fallback;
  return {
    path: path.startsWith('/') ? path : `${folder}/${path}`,
    data,
    uid: ownerOf(target?.UID, `${name}: File.UID`),
    gid: ownerOf(target?.GID, `${name}: File.GID`),
    mode: (target?.Mode ?? 0o444) & 0o7777,
  };
}

function ownerOf(text: string | undefined, field: string): number {
  if (!text) return 0;
  const id = parseUnsignedInteger(text, 9_999_999_999);
  if (id === undefined) throw new ShoalError('invalid-argument', `${field}: ${JSON.stringify(text)}: must be a number`);
  return id;
}
