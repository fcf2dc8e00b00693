/**
 * Serves the dashboard at `/`: one HTML page, one script and one style sheet, which the build bundles from `src/dashboard`.
 * The dashboard reads the public API like any other client, so these files need no authentication.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { content, type Endpoint, type Reply, refusal } from '../endpoint/endpoint.ts';
import { problem } from '../wire/problem.ts';

/** The directory of the built assets. It is the same whether this file runs compiled or from source. */
const ASSETS = join(import.meta.dirname.replace(`${sep}src${sep}`, `${sep}dist${sep}`), 'assets');

/**
 * All addresses in the page are relative, so that it works below any path of a proxy. They resolve only if that path
 * ends in a slash, which the node cannot see. So this script adds the slash, and loads the files only after that.
 */
const LOADER = `if (location.pathname.endsWith('/')) document.head.append(document.importNode(document.querySelector('template').content, true));
else location.replace(location.origin + location.pathname + '/' + location.search + location.hash);`;
const LOADER_HASH = createHash('sha256').update(LOADER).digest('base64');

const SECURITY = {
  'content-security-policy': `default-src 'none'; script-src 'self' 'sha256-${LOADER_HASH}'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'`,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
};

const PAGE_HTML = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Quorate</title>
<link rel="icon" href="data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Ccircle cx='8' cy='8' r='6' fill='none' stroke='%230a58b5' stroke-width='3'/%3E%3C/svg%3E">
<template><link rel="stylesheet" href="page/app.css"><script type="module" src="page/app.js"></script></template>
<script>${LOADER}</script>
</head>
<body><div id="page"></div><noscript>This page needs JavaScript. The API is described at <a href="docs">/docs</a>.</noscript></body>
</html>
`;

interface Asset {
  readonly text: string;
  readonly etag: string;
}

const read = new Map<string, Asset>();

/** Reads and caches an asset. Returns undefined if the dashboard has not been built. */
function assetOf(name: string): Asset | undefined {
  const known = read.get(name);
  if (known !== undefined) return known;
  try {
    const text = readFileSync(join(ASSETS, name), 'utf8');
    const asset = {
      text,
      etag: `"${createHash('sha256').update(text).digest('hex').slice(0, 16)}"`,
    };
    read.set(name, asset);
    return asset;
  } catch {
    return undefined;
  }
}

function asset(name: string, type: string): Endpoint {
  return {
    method: 'GET',
    path: `/page/${name}`,
    summary: 'Get a file of the dashboard.',
    role: null,
    produces: [type.replace(/;.*/, '')],
    problems: ['not-found'],
    reply: (_serving, { headers }): Reply => {
      const found = assetOf(name);
      if (found === undefined)
        return refusal(problem('not-found', 'the dashboard is not built; run `npm run build`'));
      // A node may be upgraded at any time, so browsers must revalidate on every load. They get 304 if nothing changed.
      const shared = { ...SECURITY, etag: found.etag, 'cache-control': 'no-cache' };
      if (headers['if-none-match'] === found.etag)
        return { kind: 'content', status: 304, headers: shared, body: '' };
      return content(found.text, { ...shared, 'content-type': type });
    },
  };
}

export const PAGE: readonly Endpoint[] = [
  {
    method: 'GET',
    path: '/',
    summary: 'Get the dashboard.',
    role: null,
    produces: ['text/html'],
    reply: () =>
      content(PAGE_HTML, {
        ...SECURITY,
        'content-type': 'text/html; charset=utf-8',
        'cache-control': 'no-cache',
      }),
  },
  asset('app.js', 'text/javascript; charset=utf-8'),
  asset('app.css', 'text/css; charset=utf-8'),
];
