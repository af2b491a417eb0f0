import { readdir, readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { ShoalError } from '../../model/errors.js';
import { packageRoot } from '../../model/package-root.js';
import type { Handler } from '../http/request-context.js';
import type { Route } from '../http/router.js';

/** The built page (scripts/dashboard.js). */
const folder = join(packageRoot(), 'dist/bundle/ui');
const startFile = 'index.html';

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** The page needs nothing but its own files and this API: an injected script, style or address is not followed. */
const contentPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

const sendFile: Handler = async (_api, { request, response, params }) => {
  const name = params.file ?? startFile;
  const files = await readdir(folder).catch((): string[] => []);
  if (!files.includes(name)) throw new ShoalError('not-found', 'page not found');
  const content = await readFile(join(folder, name));
  response.writeHead(200, {
    'Content-Type': contentTypes[extname(name)] ?? 'application/octet-stream',
    'Content-Length': content.length,
    // Names of the other files change with their content.
    'Cache-Control': name === startFile ? 'no-cache' : 'public, max-age=31536000, immutable',
    'Content-Security-Policy': contentPolicy,
    'Cross-Origin-Opener-Policy': 'same-origin',
    'Cross-Origin-Resource-Policy': 'same-origin',
    'Referrer-Policy': 'no-referrer',
    'X-Content-Type-Options': 'nosniff',
  });
  response.end(request.method === 'HEAD' ? undefined : content);
};

const redirect: Handler = async (_api, { response }) => {
  response.writeHead(308, { Location: '/shoal/ui/', 'Content-Length': 0 });
  response.end();
};

/** The dashboard's files, which are the same for everyone. */
export const uiRoutes: readonly Route[] = ['GET', 'HEAD'].flatMap((method) => [
  { method, pattern: '/shoal/ui', access: 'everyone', handle: redirect },
  { method, pattern: '/shoal/ui/', access: 'everyone', handle: sendFile },
  { method, pattern: '/shoal/ui/{file}', access: 'everyone', handle: sendFile },
]);
