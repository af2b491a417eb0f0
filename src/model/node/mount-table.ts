/** A line of /proc/PID/mountinfo. */
export interface MountEntry {
  device: string;
  /** What is mounted, as a path within its file system. */
  root: string;
  target: string;
  isReadOnly: boolean;
  type: string;
  fileSystemOptions: string[];
}

export function parseMounts(mountinfo: string): MountEntry[] {
  const unescaped = (word: string) =>
    word.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  return mountinfo
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const fields = line.split(' ').map(unescaped);
      const [, , device = '', root = '', target = '', options = ''] = fields;
      const [type = '', , fileSystemOptions = ''] = fields.slice(fields.indexOf('-') + 1);
      const isReadOnly = options.split(',').includes('ro');
      return { device, root, target, isReadOnly, type, fileSystemOptions: fileSystemOptions.split(',') };
    });
}

/** The mount that holds the path. Symbolic links are not followed. */
export function findMount(mounts: readonly MountEntry[], path: string): MountEntry | undefined {
  return mounts
    .filter(({ target }) => target === '/' || `${path}/`.startsWith(`${target}/`))
    .sort((a, b) => a.target.length - b.target.length)
    .at(-1);
}
