const equivalents = [
  ['up', 'To deploy the Compose project in this directory: shoal deploy'],
  ['stop down', 'To stop a stack: shoal stack stop STACK'],
  ['start', 'To start a stopped stack: shoal stack start STACK'],
  ['restart', 'To restart a service with a rolling update: shoal service restart SERVICE'],
  ['restart', 'To stop a stack and start it again: shoal stack restart STACK'],
  ['down', 'To remove a stack: shoal stack rm STACK'],
] as const;

/** Lines that name Shoal's commands for one of `docker compose`; all of them for `compose` itself, '' for any other word. */
export const describeComposeEquivalents = (word: string): string =>
  equivalents
    .filter(([commands]) => word === 'compose' || commands.split(' ').includes(word))
    .map(([, line]) => `${line}\n`)
    .join('');
