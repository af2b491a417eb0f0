/** Where paths that are not absolute lead. */
export interface Folders {
  /** Base of relative paths. */
  readonly directory: string;
  /** What `~` stands for. */
  readonly home: string;
}

/** All that reading compose files can reach. The client passes those of its user; the daemon passes none of its own (`pasted.ts`). */
export interface Surroundings extends Folders {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Rejects with the `code` of a system error, such as ENOENT. */
  readFile(path: string): Promise<Buffer>;
  /** The content of the file `-`. */
  readonly input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Takes warnings. */
  readonly err: { write(text: string): unknown };
}
