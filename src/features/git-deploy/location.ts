import { posix } from 'node:path';
import { unescape as percentDecoded } from 'node:querystring';
import { ShoalError } from '../../model/errors.js';
import type { GitSettings } from '../../model/types.js';

type GitLocation = Pick<GitSettings, 'URL' | 'Ref' | 'Directory'>;

/** User and host become arguments of ssh, so neither may look like an option. */
const host = String.raw`(?:\w[\w.-]*@)?(?:\w[\w.-]*|\[[\da-f:.]+\])`;
const urlForm = new RegExp(
  String.raw`^(?:(?:https?|ssh|git)://${host}(?::\d+)?/|${host}:(?![-:]|//))[^\s\p{Cc}]+$`,
  'iu',
);
/** What git-check-ref-format(1) forbids, and what `git fetch` would read as an option or a refspec. */
const invalidRef = /^[-+/]|[\s\p{Cc}~^:?*[\\]|\.\.|@\{/u;

const refusal = (problem: string) => new ShoalError('invalid-argument', problem);

/** Whether the URL names a server. Local paths and git's other transports would reach the machine that runs git. */
export const isGitURL = (url: string): boolean =>
  url.length <= 1_000 && urlForm.test(url) && (!usesHTTP(url) || URL.canParse(url));

export const usesHTTP = (url: string): boolean => /^https?:\/\//i.test(url);
export const usesSSH = (url: string): boolean => !/^(?:https?|git):\/\//i.test(url);
export const isClearTextURL = (url: string): boolean => /^(?:http|git):\/\//i.test(url);
export const isCommitID = (ref: string): boolean => /^(?:[\da-f]{40}|[\da-f]{64})$/.test(ref);

/** Parses `URL#REF:DIRECTORY`, as Docker writes build contexts. `login`: the `USER[:TOKEN]` of an HTTP URL, which the result lacks. No error quotes it. */
export function parseGitLocation(text: string): GitLocation & { login: string } {
  const [, address = '', Ref = '', directory = ''] = /^([^#]*)(?:#([^:]*)(?::(.*))?)?$/s.exec(text.trim())!;
  const [, scheme, login = '', rest] = /^(https?:\/\/)([^/]*)@(.*)$/is.exec(address) ?? [];
  const URL = scheme ? scheme + rest : address;
  if (!isGitURL(URL))
    throw refusal('the repository must be a URL such as https://HOST/PATH, git@HOST:PATH or ssh://git@HOST:PORT/PATH');
  if (invalidRef.test(Ref) || Ref.length > 255) throw refusal(`${JSON.stringify(Ref)} is not a branch, tag or commit`);
  const Directory = pathInRepository('', directory.replace(/^\/+/, ''));
  return { URL, Ref, Directory, login: percentDecoded(login) };
}

/** The path from the top of the repository; '' for the top itself. Throws if it leads outside. */
export function pathInRepository(directory: string, path: string): string {
  const joined = posix.join(directory, path.replaceAll('\\', '/'), '.').replace(/\/$/, '');
  if (/^(?:[/\\]|[a-z]:|-$)|\p{Cc}/iu.test(path) || /^\.\.(?:\/|$)/.test(joined) || path.length > 1_000)
    throw refusal(`${JSON.stringify(path)} is not a relative path within the repository`);
  return joined === '.' ? '' : joined;
}
