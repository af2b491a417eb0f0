import type {
  GitBuild,
  GitBuildInit,
  GitRun,
  GitRunOptions,
  GitRunState,
  GitSecrets,
  GitSettings,
} from '../../model/types.js';

// The daemon and git-program.ts speak HTTP/2 over the program's standard input and output. So the engine stores no credentials, and the container
// needs no socket of the node. The program opens a stream for each call, and for each connection to the API.

export const programLimits = { checkout_MiB: 512, memory_MiB: 1024, git_ms: 10 * 60_000, run_ms: 60 * 60_000 };

/** For build contexts, which pass through the engine twice. */
export const window_bytes = 4 * 1024 ** 2;

export interface GitAccess {
  url: string;
  login: string;
  sshKey: string;
  knownHosts: string;
  /** The URL of an HTTP proxy, or ''. */
  proxy: string;
}

/** Why the repository cannot be read. */
export type AccessCause = 'access' | 'host-key' | 'certificate';

/** The program polls whenever `awaitPoll` resolves, and ends with its first failure. */
export interface PollJob {
  kind: 'poll';
  access: GitAccess;
}

export interface DeployJob extends Pick<GitSecrets, 'Variables' | 'AgeIdentity' | 'AgeRecipient' | 'RegistryLogins'> {
  kind: 'deploy';
  access: GitAccess;
  stack: string;
  settings: GitSettings;
  options: GitRunOptions | undefined;
  /** Nothing is deployed if the stack takes the same from this commit. '': it is deployed in any case. */
  lastDigest: string;
  builds: Record<string, GitBuild>;
}

/** What the program has found out so far. */
export interface ProgramReport extends Partial<Pick<GitRun, 'Commit' | 'Author' | 'Subject' | 'Digest'>> {
  KnownHosts?: string;
  Builds?: Record<string, GitBuildInit>;
}

export interface ProgramResult {
  state: Exclude<GitRunState, 'queued' | 'running' | 'cancelled'>;
  error: string;
  /** `access`: the server could not be read, perhaps for lack of credentials. `location`: the commit's ref, directory or file is missing. */
  cause?: AccessCause | 'location' | undefined;
  /** Of a poll: the commit of each ref, or '' if the repository lacks it. */
  heads?: string[];
}

/** What the program may call, with a JSON argument. A call that throws rejects with the same message. */
export interface DaemonCalls {
  job(): Promise<PollJob | DeployJob>;
  /** Takes the result of the last poll, if any. Resolves with the refs of the next one. */
  awaitPoll(last?: ProgramResult): Promise<string[]>;
  /** Whole lines. */
  log(text: string): Promise<void>;
  /** Rejects once the run is no longer wanted. */
  report(report: ProgramReport): Promise<void>;
  /** Rejects with advice unless the stack may build images. `isLimited`: the run lacks the role admin. */
  requireBuilds(): Promise<{ isLimited: boolean }>;
  /** Whether the builder has an image of this name that comes from no registry, and that the stack may build on. */
  isLocalBase(image: string, builderID: string): Promise<boolean>;
  finish(result: ProgramResult): Promise<void>;
}

/** In place of a call's name: the stream is a connection to the API. */
export const apiStream = 'api';
