import { addAbortSignal } from 'node:stream';
import { storedLogin } from '../../../../cli/base/client/registry-auth.js';
import { CliError } from '../../../../cli/base/errors.js';
import { readDeclaredContent } from '../../../../compose/convert/files.js';
import { errorAt } from '../../../../compose/document.js';
import { maskOutput } from '../../../../model/access/mask-output.js';
import { requiredPlatform } from '../../../../model/node/platforms.js';
import { BuildFailure, type BuildJob, type BuildResult } from './build-job.js';
import { BuildOutput, type BuildProgress } from './build-output.js';
import { BuildSession } from './build-session.js';
import { keepImage } from './builders.js';
import { SshAgents } from './ssh-agents.js';

/** Has the builder's BuildKit build the image. Throws `CliError` if that fails, after printing the output of the step at fault. */
export async function runBuild(job: BuildJob, progress: BuildProgress, signal: AbortSignal): Promise<BuildResult> {
  const { plan, builder, contextKey } = job;
  const { client } = builder.context;
  const requests: BuildResult['requests'] = [];
  const agents = new SshAgents(builder.context, plan.build.ssh ?? new Map());
  const session = new BuildSession({
    login: (host) => loginOf(job, host),
    secret: (id) => secretOf(job, id),
    agent: (id) => agents.connect(id),
    async files(paths) {
      requests.push(paths);
      return plan.files?.list(paths) ?? [];
    },
    dockerfile: plan.dockerfile ?? '',
    contextKey,
  });
  const output = new BuildOutput(progress, plan.key);
  try {
    const building = client.stream(`/build?${job.query}&session=${session.id}`, { method: 'POST' });
    const [response] = await Promise.all([building, session.open(client)]);
    await readOutput(job, addAbortSignal(signal, response), output);
  } finally {
    session.close();
    agents.stop();
  }
  const id = output.imageID;
  const [{ Os = '', Architecture = '' }] = await Promise.all([
    client.get<{ Os?: string; Architecture?: string }>(`/images/${id}/json`),
    keepImage(builder, id, `${plan.tags[0]}@${id}`),
  ]);
  return { image: { id, platform: requiredPlatform(Os, Architecture) }, requests, steps: output.stepNames };
}

async function readOutput({ plan, builder, project }: BuildJob, response: NodeJS.ReadableStream, output: BuildOutput) {
  const keys = ['services', plan.key, 'build'];
  let rest = '';
  try {
    for await (const text of response.setEncoding('utf8')) {
      const lines = (rest + text).split('\n');
      rest = lines.pop()!;
      for (const line of lines) output.add(line);
    }
    output.add(rest);
    if (output.imageID === '' && output.error === '') throw new Error('the engine has reported no image');
  } catch (cause) {
    throw new CliError(`${keys.join('.')}: the connection broke before the build ended`, {
      cause: new BuildFailure('', { cause }),
    });
  }
  if (output.error === '') return;
  builder.context.err.write(maskOutput(output.describeFailedSteps(), []));
  const error = errorAt(project.documents, keys, `${keys.join('.')}: the build failed: ${output.error}`);
  throw Object.assign(error, { cause: new BuildFailure(output.error) });
}

async function loginOf({ builder }: BuildJob, host: string) {
  const login = await storedLogin(builder.context, host === 'registry-1.docker.io' ? 'docker.io' : host);
  if (login === undefined) return undefined;
  // The registry takes a token as the password of nobody.
  return login.identitytoken
    ? { username: '', password: login.identitytoken }
    : { username: login.username ?? '', password: login.password ?? '' };
}

async function secretOf({ plan, builder, project }: BuildJob, id: string): Promise<Uint8Array> {
  const used = plan.build.secrets?.find(({ source, target }) => (target || source) === id);
  if (used === undefined) throw new Error(`secret ${id} is not among build.secrets`);
  return readDeclaredContent(builder.context, project, 'secrets', used.source);
}
