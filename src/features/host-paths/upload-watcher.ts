import { unwatchFile, watchFile } from 'node:fs';
import type { Task, ToNode } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { PathReporter } from './path-reporter.js';

/** Its installation, a new version, and the application's first write. Each report starts a container. */
const reportedChanges_max = 3;
const poll_ms = 1_000;

/** Also reports as soon as an uploaded single file changes: only then does the file keep its task on this node. */
export class UploadWatchingReporter extends PathReporter {
  readonly #watches = new Set<{ taskID: string; end(): void }>();
  #lastRequest: ToNode | undefined;

  override receive(message: ToNode): void {
    if (message.HostPathRequest) this.#lastRequest = message;
    super.receive(message);
  }

  override add(task: Task): void {
    super.add(task);
    for (const { path, isWritable, upload } of hostMountsOf(task.Spec)) {
      if (!isWritable || !upload?.isFile) continue;
      let changes = 0;
      const onChange = (now: { mtimeMs: number }, before: { mtimeMs: number }) => {
        if (now.mtimeMs === before.mtimeMs) return;
        if (this.#lastRequest) super.receive(this.#lastRequest);
        if (++changes === reportedChanges_max) unwatchFile(path, onChange);
      };
      watchFile(path, { interval: poll_ms, persistent: false }, onChange);
      this.#watches.add({ taskID: task.ID, end: () => unwatchFile(path, onChange) });
    }
  }

  override remove(taskID: string): void {
    super.remove(taskID);
    for (const watch of this.#watches) if (watch.taskID === taskID && this.#watches.delete(watch)) watch.end();
  }

  override stop(): void {
    super.stop();
    for (const watch of this.#watches) watch.end();
  }
}
