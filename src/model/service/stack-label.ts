/** On every object of a stack: the stack's name. Docker's client sets it too. */
export const stackLabel = 'com.docker.stack.namespace';

/** On a service of a stack: the image as written in the compose file, to detect changes independently of the pinned digest. */
export const imageLabel = 'com.docker.stack.image';

type Labelled = { Spec: { Labels: Readonly<Record<string, string>> } | null };

/** The stack of a service, network, secret or config; '' without one. */
export function stackOf({ Spec }: Labelled): string {
  return Spec?.Labels[stackLabel] ?? '';
}

/** The names that a label may mean, of which the first that exists counts: in a stack, `key` is `STACK_key`. */
export function secretNamesFor(labels: Readonly<Record<string, string>>, name: string): string[] {
  return labels[stackLabel] ? [`${labels[stackLabel]}_${name}`, name] : [name];
}

/** On an earlier version of a secret or config: the name that it had. */
export const versionOfLabel = 'shoal.version-of';

/** Whether new content makes a new version: for secrets and configs of stacks. Docker refuses it. */
export function hasVersions({ Spec }: Labelled): boolean {
  return Spec?.Labels[stackLabel] !== undefined && Spec.Labels[versionOfLabel] === undefined;
}
