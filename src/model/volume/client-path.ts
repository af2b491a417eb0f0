/** An absolute path of the client in a form that Linux accepts: `C:\shop` becomes `/c/shop`, as with Docker Compose's path conversion. */
export function toLinuxPath(path: string): string {
  if (path.startsWith('/')) return path;
  return path.replace(/^(\w):|^\\(?=\\)/, (_, drive) => (drive ? `/${drive.toLowerCase()}` : '')).replaceAll('\\', '/');
}
