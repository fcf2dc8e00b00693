/** The files of the Python client that are generated from the OpenAPI document. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildOpenApi, type OpenApiDocument } from '../../src/api/openapi/openapi.ts';
import { ENDPOINTS } from '../../src/api/server/endpoints.ts';
import { defineFactTypes, withPythonFacts } from './python-facts.ts';
import { functionName, functionOf, type Route } from './python-operations.ts';
import { PythonTypes } from './python-types.ts';

const PROJECT = join(import.meta.dirname, '..', '..');
export const PACKAGE = join(PROJECT, 'clients', 'python', 'src', 'quorate');
export const COMMAND = 'npx tsx tools/make-python-client.ts';

const NOTICE = `# Generated from the OpenAPI document by \`${COMMAND}\`. Do not edit.`;

/** Returns the text of each file by its name in the package. */
export function generateFiles(): Readonly<Record<string, string>> {
  const { version } = JSON.parse(readFileSync(join(PROJECT, 'package.json'), 'utf8')) as {
    readonly version: string;
  };
  return filesOf(buildOpenApi(ENDPOINTS, version), version);
}

export function filesOf(
  document: OpenApiDocument,
  version: string,
): Readonly<Record<string, string>> {
  const types = new PythonTypes(withPythonFacts(document.components.schemas));
  const routes = routesOf(document);
  defineFactTypes(types);
  const functions = routes.map((route) => functionOf(route, types)).join('\n\n\n');
  // `work.add_all` takes a list of the bodies of `work.add`.
  const item = document.paths['/v1/work']?.['post']?.requestBody?.content['application/json'];
  types.annotate(item?.schema ?? {}, { name: 'NewWork', isInput: true });
  const methods = routes.map(functionName).map((name) => `    ${name} = operation(${name})`);
  const signatures = functions.replaceAll(/"""[^]*?"""/g, '');
  const used = types.names.filter((name) => new RegExp(`\\b${name}\\b`).test(signatures));
  return {
    'types.py': `${NOTICE}
"""The rows that nodes return, and the objects that calls take. All of them are plain dicts."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, Optional, TypedDict, Union

${types.source}
`,
    '_operations.py': `${NOTICE}
"""For each operation of the API, a function that builds its request."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, Optional, Union

from ._binding import Area, Mode, operation
from ._core.request import Request, Time, segment, segments
from .types import (
${used
  .map((name) => `    ${name},`)
  .toSorted()
  .join('\n')}
)

VERSION = "${version}"


${functions}


class Operations(Area[Mode]):
    """Every operation of the API, under its id in the OpenAPI document."""

${methods.join('\n')}
`,
  };
}

/** Leaves out websockets, the sessions of browsers, and routes outside `/v1`. */
function routesOf({ paths }: OpenApiDocument): readonly Route[] {
  return Object.entries(paths)
    .filter(([path]) => path.startsWith('/v1/') && path !== '/v1/session')
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => ({ method, path, operation })),
    )
    .filter(({ operation }) => '200' in operation.responses);
}
