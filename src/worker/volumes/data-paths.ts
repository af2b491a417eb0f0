// What looks like data, by its path in a container.

/** Directories of temporary files, logs, caches and installed dependencies. */
export const isScratchPath = (path: string): boolean =>
  /^(?:\/var)?\/(?:tmp|run)$|^\/var\/(?:cache|log)(?:\/|$)|\/(?:node_modules|__pycache__|\.cache|\.?venv|\.next)$/.test(
    path,
  );

/** Programs write these for themselves: settings, packages, logs and locks. Beside data they may be a part of it, as the log of a database is. */
export const isByproductPath = (path: string): boolean =>
  /^\/(?:etc|dev|(?:usr\/(?:local\/)?)?(?:s?bin|lib\d*|include)|var\/lib\/(?:apt|dpkg))\//.test(path) ||
  /\/(?:te?mp|cache|\.npm)\/|(?:\.(?:log(?:\.\d+)?|pid|lock|pyc)|_history)$/.test(path);

/** The directories above the path, the topmost first, without the root. */
export const parentsOf = (path: string): string[] =>
  Array.from(path.matchAll(/(?!^)\//g), ({ index }) => path.slice(0, index));
