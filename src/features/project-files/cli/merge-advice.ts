import type { PathChoices } from '../../../compose/convert/project-paths.js';

const advice = /add to the Compose file: x-shoal: \{(files|data): \[(".*")\]\}/g;
const dataName = /data|db\b|sql|postgres|redis|mongo|uploads|storage|cache|backup|\blogs?\b/i;
/** Such as `./initdb`, `./postgres/conf.d` or `./backup.sh`. */
const codeName = /(?:init|script|migrations|conf\b)[^/]*$|\.(?:sh|py|cnf)$/i;

/** A Compose file can have `x-shoal` only once, so the advice for several paths becomes one entry, with what is declared already. */
export function mergeAdvice(message: string, declared: PathChoices): string {
  const advised = new Map<string, string>();
  const uploadable = new Set<string>();
  const lines = message.split('\n').map((line) =>
    line.replace(advice, (_, key: string, quoted: string) => {
      const path: string = JSON.parse(quoted);
      if (line.includes('To upload it') && (codeName.test(path) || !dataName.test(path))) uploadable.add(path);
      advised.set(path, uploadable.has(path) ? 'files' : key); // the last choice is the cautious one
      return `list it in x-shoal.${key}`;
    }),
  );
  const keys = ['files', 'data'] as const;
  const present = keys.flatMap((key) => declared[key].map((path) => [path, key] as const));
  if (advised.size === 0 || advised.size + present.length === 1) return message;
  const all = [...new Map<string, string>([...present, ...advised])];
  const lists = keys.map((key) => `${key}: ${JSON.stringify(all.flatMap(([path, one]) => (one === key ? path : [])))}`);
  const action = present.length > 0 ? 'replace x-shoal in the Compose file with this' : 'add this to the Compose file';
  return [...lines, `Check that each path is in the right list, and ${action}:`, `x-shoal: {${lists.join(', ')}}`].join(
    '\n',
  );
}
