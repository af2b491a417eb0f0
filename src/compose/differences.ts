// What `docker stack` reads in another way than Docker Compose, whose reading counts. Each is said once, with its lines.

const unlike = (compose: string, stack: string) => `${compose}, as in Docker Compose; docker stack ${stack}`;

export const differences = {
  emptyOverrides: unlike('an empty value, false or 0 replaces that of an earlier file', 'keeps the earlier one'),
  declarationMerged: unlike('this is merged with its declaration in an earlier file', 'discards the earlier one'),
  filesByTarget: unlike(
    'a secret or config replaces the one that an earlier file has at the same target',
    'replaces the one with the same source',
  ),
  portsAdded: unlike(
    'ports are added to those of an earlier file',
    'replaces those with the same published port; write ports: !override for that',
  ),
  testReplaced: unlike('the test of a health check replaces that of an earlier file', 'appends it to that one'),
  aliasesAdded: unlike('aliases are added to those of an earlier file', 'replaces them'),
  environmentWins: unlike('environment wins over the env_file of a later file', 'takes the value of the env file'),
  emptyVariable: unlike('an empty variable stays empty', 'gives it the value that it has in your shell'),
  envFileValue: unlike(
    'quotes, comments, spaces and variables in this value are interpreted',
    'takes it as it is written, like format: raw',
  ),
  nestedVariable: unlike(
    'a $ or } within a default value is interpreted',
    'ends at the first } and replaces nothing in it',
  ),
  hyphenInMessage: unlike(
    'the variable has its value',
    'treats the text after the - in the error message as a default value',
  ),
  projectName: unlike('COMPOSE_PROJECT_NAME is the name of the stack', 'takes the value that it has in your shell'),
  laterDocument: unlike('a further document in a file is merged like a later file', 'reads only the first'),
  relativeDevice: unlike('the device of a bind is relative to the project', 'passes it on as it is written'),
  commandEnds: unlike(
    'the command ends before the first of ; & | < > outside of quotes',
    "passes them on as arguments. No shell runs it: write sh -c '…' for one",
  ),
  commandWords: unlike(
    'in a command \\n and \\t are a new line and a tab, # begins no comment, and $(…) or `…` is one word',
    'splits the command differently: write it as a list',
  ),
} as const;
