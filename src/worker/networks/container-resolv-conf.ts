import { open } from 'node:fs/promises';

const comment = '# Added by Shoal, for the names on overlay networks:';
const addedLines = new RegExp(`^${comment}\nnameserver .*\n`, 'm');
/** The container can write to the file too. */
const file_bytes_max = 65_536;

/**
 * Makes `server` the first name server in a running container's resolv.conf; undefined takes it out again. The file is changed in place, since it is
 * mounted. Throws the errors of the file system.
 */
export async function setFirstNameserver(path: string, server: string | undefined): Promise<void> {
  const file = await open(path, 'r+');
  try {
    if ((await file.stat()).size > file_bytes_max) throw new Error(`${path} is larger than ${file_bytes_max} bytes`);
    const before = await file.readFile('latin1');
    const added = server === undefined ? '' : `${comment}\nnameserver ${server}\n`;
    const after = added + before.replace(addedLines, '');
    if (after === before) return;
    await file.write(after, 0, 'latin1');
    await file.truncate(after.length);
  } finally {
    await file.close();
  }
}
