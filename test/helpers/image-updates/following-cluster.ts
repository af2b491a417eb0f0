import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findingsOf } from '../../../src/features/image-updates/checks/findings.js';
import { questionOf, tagAndDigest } from '../../../src/features/image-updates/checks/question.js';
import { imageOfSpec } from '../../../src/features/image-updates/spec-image.js';
import { imageVerdictOf } from '../../../src/features/image-updates/verdict.js';
import { sha256Hex } from '../../../src/model/sha256.js';
import type { ImageCheckInit, SeenImage, Service, ServiceSpec, Task } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import { cli } from '../cli.js';
import { StackCluster } from '../deployments/stack-cluster.js';

export const app = 'registry.test/app';

/** What the leader's checks would store of these images, for each service that follows its own. */
export function storedChecks(view: View, Images: SeenImage[], now_ms: number, fields: ImageCheckInit = {}) {
  const questions = [...view.list('Service')].flatMap((service) => {
    return questionOf(service) ?? [];
  });
  const AnsweredFor = questions.map(({ present }) => tagAndDigest(present));
  return [...new Set(questions.map(({ id }) => id))].map((ID) => ({
    Action: view.get('ImageCheck', ID) ? 'update' : 'create',
    ID,
    ImageCheck: { ID, Images, AnsweredFor, AnsweredAt: new Date(now_ms).toISOString(), ...fields },
  }));
}

export function storedVerdict(view: View, service: Service, now_ms: number) {
  const findings = findingsOf(view, service);
  return imageVerdictOf(view, service, findings, now_ms)!;
}

/** A StackCluster with a registry that has the repository `app`. Tests call its images by their builds, and those named `bad…` fail. */
export class FollowingCluster extends StackCluster {
  /** The builds of all tasks so far. */
  readonly started: string[] = [];
  isRegistryDown = false;
  readonly #tags = new Map<string, SeenImage>();
  readonly #builds = new Map<string, string>();

  override isBroken = (image: string) => this.#builds.get(image.split('@')[1] ?? '')?.startsWith('bad') ?? false;
  override digestOf = (path: string) => {
    const [, tag = '', digest] = /app:([^@/]+)(?:@(.*))?\/json/.exec(decodeURIComponent(path)) ?? [];
    return this.isRegistryDown ? undefined : (digest ?? this.#tags.get(tag)?.Digest);
  };

  override async start(): Promise<this> {
    this.store.watch(({ changes }) => {
      for (const change of changes.filter(({ kind }) => kind === 'Task')) {
        const [before, after] = [change.before, change.after] as (Task | undefined)[];
        // A delayed restart counts once it is told to run.
        const begins = after?.StartAfter
          ? after.DesiredState === 'running' && before?.DesiredState !== 'running'
          : !before;
        if (begins) this.started.push(this.buildOf({ TaskTemplate: after!.Spec }));
      }
    });
    return super.start();
  }

  /** Returns the image's name with its digest. */
  push(Tag: string, build = Tag): string {
    const Digest = `sha256:${sha256Hex(build)}`;
    this.#builds.set(Digest, build);
    this.#tags.set(Tag, { Tag, Digest, FirstSeenAt: new Date(this.clock.now()).toISOString() });
    return `${app}:${Tag}@${Digest}`;
  }

  /** The leader asks the registry. What follows from that is planned by the next `settle`. */
  ask(fields: ImageCheckInit = {}): void {
    const Operations = storedChecks(this.store, [...this.#tags.values()], this.clock.now(), fields);
    if (Operations.length > 0) this.api.backend.commit({ Operations });
  }

  /** The leader asks the registry, and all that follows from that happens. */
  check(fields: ImageCheckInit = {}): void {
    this.ask(fields);
    this.settle();
  }

  release(tag: string, build = tag): string {
    const image = this.push(tag, build);
    this.check();
    return image;
  }

  /** Runs a command that must succeed, and returns what it has printed. */
  async run(line: string): Promise<string> {
    const { code, out, err } = await this.shoal(line);
    assert.equal(code, 0, err);
    this.settle();
    return out + err;
  }

  /** In `line` a `~` is a space within a word. */
  shoal(line: string) {
    const { folder } = this.api;
    const words = line.split(/ +/).map((word) => word.replaceAll('~', ' '));
    return cli(this, words, { folder, env: { DOCKER_CONFIG: folder } });
  }

  /** Writes a compose file with the service `web`, and returns its path. */
  compose(image: string, follow: string | undefined, more = ''): string {
    const file = join(this.api.folder, 'compose.yml');
    const labels = follow === undefined ? '{}' : `{shoal.image.follow: "${follow}"}`;
    writeFileSync(file, `services: {web: {image: "${image}", deploy: {replicas: 2, labels: ${labels}}, ${more}}}\n`);
    return file;
  }

  /** The only one. */
  get service(): Service {
    return this.services()[0]!;
  }

  get build(): string {
    return this.buildOf(this.service.Spec);
  }

  get verdict() {
    return storedVerdict(this.store, this.service, this.clock.now());
  }

  buildOf(spec: Pick<ServiceSpec, 'TaskTemplate'> | null): string {
    return this.#builds.get(imageOfSpec(spec as ServiceSpec)?.digest ?? '') ?? 'unknown';
  }
}
