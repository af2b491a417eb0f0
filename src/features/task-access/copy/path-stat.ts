export type PathType = 'missing' | 'directory' | 'symlink' | 'file';

/** The response of GET /shoal/tasks/{id}/stat. */
export interface PathStat {
  /** Further requests name the task by it, so that all reach the same replica. */
  TaskID: string;
  TaskName: string;
  Type: PathType;
  /** In bytes. */
  Size: number;
  /** Of a symbolic link: the absolute path at the end of all links. */
  LinkTarget: string;
  /** What a user who writes to the path should know. */
  Warnings: string[];
}
