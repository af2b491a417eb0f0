import { type Stats, unwatchFile, watchFile } from 'node:fs';

/** Its installation, a new version, and the application's first write. Each report starts a container. */
const reportedChanges_max = 3;
const poll_ms = 1_000;

/** Returns the function that ends the watch. */
export function watchUploadedFile(path: string, onChange: () => void): () => void {
  let changes = 0;
  const end = () => unwatchFile(path, listener);
  const listener = (now: Stats, before: Stats) => {
    if (now.mtimeMs === before.mtimeMs) return;
    onChange();
    if (++changes === reportedChanges_max) end();
  };
  watchFile(path, { interval: poll_ms, persistent: false }, listener);
  return end;
}
