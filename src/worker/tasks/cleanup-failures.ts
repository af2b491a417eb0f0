import type { Runtime } from '../../model/runtime.js';

/** Containers that cannot be stopped or removed. Their tasks may be final or deleted, so the node reports them as a limitation. */
export class CleanupFailures {
  private readonly errors = new Map<string, string>();

  constructor(private readonly limitations: Runtime['limitations']) {}

  /** `error`: undefined once the failure is over. */
  set(containerName: string, error: string | undefined): void {
    if (this.errors.get(containerName) === error) return;
    if (error === undefined) this.errors.delete(containerName);
    else this.errors.set(containerName, error);
    const [first, ...others] = this.errors;
    const more = others.length > 0 ? ` (and ${others.length} more)` : '';
    this.limitations?.set('container-cleanup', first && `${first.join(': ')}${more}`);
  }

  clear(): void {
    for (const name of this.errors.keys()) this.set(name, undefined);
  }
}
