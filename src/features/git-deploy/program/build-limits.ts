import type { PlannedBuild } from '../../stacks/cli/build/plan-builds.js';
import { redeployCommand } from '../wording.js';

// A builder reads any image that its engine has, whichever stack that belongs to. So a build pulls all its images, with the stack's own credentials.
// The one exception is a Dockerfile that plainly names only local images which the stack may use.

const frontendDirective = /^[^\w\n]*[#/][^\w\n]*syntax\s*=(.*)$/gim;
const dockerFrontend = /^(?:docker\.io\/)?docker\/dockerfile(?:-upstream)?(?::[\w.-]+)?(?:@sha256:[\da-f]+)?$/;
/** Heredocs, other escape characters and unusual white space change where an instruction begins. */
const hardToRead = /<<|escape\s*=|\\\\[ \t]*$|[^\S \t\n]|\x85/im;
const imageOrStage = /^\w[\w./:-]*$/;

/** Returns the build, changed so that it reads no image of another stack. Throws if that cannot be ensured. */
export async function limitBuild(
  stack: string,
  plan: PlannedBuild,
  isLocalBase: (image: string) => Promise<boolean>,
): Promise<PlannedBuild> {
  const { key, dockerfile: text } = plan;
  const { cache_from: _, ...build } = plan.build;
  const refuse = (cause: string, remedy: string) =>
    new Error(
      `services.${key}.build: ${cause}, so the build could read the images of other stacks. ${remedy}. Or, only if all who can push may have root access to the nodes: ${redeployCommand(stack, '--git-role admin')}`,
    );
  if (text === undefined) throw refuse('its context is remote', 'Add that repository as a submodule');
  const frontends = Array.from(text.matchAll(frontendDirective), ([, name]) => name!.trim());
  if (
    !frontends.every((name) => dockerFrontend.test(name)) ||
    /^(?:\W*#!.*\n)?\s*\{/.test(text) ||
    build.args?.has('BUILDKIT_SYNTAX')
  )
    throw refuse('it chooses its own Dockerfile frontend', 'Use "# syntax=docker/dockerfile:1"');

  const { images, isCertain } = imagesIn(text);
  const local: string[] = [];
  for (const image of images) if (await isLocalBase(image)) local.push(image);
  if (local.length === 0) return { ...plan, build: { ...build, pull: true } };
  if (isCertain && local.length === images.size) return { ...plan, build };
  throw refuse(
    `it uses the local image ${local[0]} together with other images, variables in image names, or heredocs`,
    'Push that image to a registry',
  );
}

/** The images that a Dockerfile names. `isCertain`: it can name no others. */
function imagesIn(dockerfile: string): { images: Set<string>; isCertain: boolean } {
  const text = dockerfile.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n');
  const joined = text.replace(/^[ \t]*(?:#.*)?\n/gm, '').replace(/\\[ \t]*\n/g, '');
  const [names, stages] = [new Set<string>(), new Set(['scratch'])];
  let stage: string | undefined;
  let count = 0;
  const isStageNumber = (name: string) => /^\d+$/.test(name) && Number(name) < count - 1;
  for (const line of joined.replace(/["'\\]/g, '').split('\n')) {
    const [instruction = '', ...words] = line.trim().split(/\s+/);
    const used = Array.from(line.matchAll(/(?:--|[,=]\s*)from=([^\s,]*)/gi), ([, name]) => name!);
    if (instruction.toUpperCase() === 'FROM') {
      const [base = '', , name] = words.filter((word) => !word.startsWith('--'));
      if (stage !== undefined) stages.add(stage.toLowerCase()); // within a stage, its own name is that of an image
      stage = name;
      count++;
      if (!stages.has(base.toLowerCase())) names.add(base);
    }
    for (const name of used) if (!stages.has(name.toLowerCase()) && !isStageNumber(name)) names.add(name);
  }
  const images = new Set([...names].filter((name) => imageOrStage.test(name)));
  return { images, isCertain: images.size === names.size && !hardToRead.test(text) };
}
