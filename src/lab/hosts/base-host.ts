import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../model/optional-file.js';
import { tryParseJSON } from '../../model/text.js';
import type { HostLayout } from '../layout.js';
import { isProcessAlive, type ProcessIdentity } from '../processes.js';
import type { HostOptions } from './host.js';

/** The common parts of hosts: their files, and the process that keeps them up. */
export abstract class BaseHost {
  constructor(
    protected readonly layout: HostLayout,
    protected readonly options: HostOptions,
  ) {}

  get index() {
    return this.layout.index;
  }
  get name() {
    return this.layout.name;
  }
  get apiSocket() {
    return this.layout.apiSocket;
  }
  get daemonLog() {
    return this.layout.daemonLog;
  }

  isUp(): boolean {
    return isProcessAlive(this.savedProcess());
  }

  private get processFile() {
    return join(this.layout.directory, 'process.json');
  }

  /** The host's process, saved for later `shoal lab` commands; undefined when it is not running. */
  protected savedProcess(): ProcessIdentity | undefined {
    return tryParseJSON(tryReadFile(this.processFile)) as ProcessIdentity | undefined;
  }

  protected saveProcess(identity: ProcessIdentity): void {
    writeFileSync(this.processFile, JSON.stringify(identity));
  }

  protected removeSavedProcess(): void {
    rmSync(this.processFile, { force: true });
  }
}
