import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { errorCodes } from '../../../src/model/errors.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { describeEndpoints, type Endpoint } from './endpoints.js';
import { loadCommentedMessages, messageSchema } from './message-schemas.js';
import { json, response } from './operation.js';
import { base64, choice, type Fields, list, object, output, reference, type Schema, text } from './schema.js';
import { typeSchemas } from './type-schemas.js';

export const openAPIPath = 'docs/reference/openapi.yaml';

const introduction = `The endpoints that Shoal adds to the Docker Engine API. Generated from the code by \`npm run docs\`.

Requests on the Unix socket /var/run/shoal.sock need no credentials and have the role \`admin\`. A manager's \`--dashboard-addr\` requires an access token.

Each operation names the minimum role that an access token needs. Tokens that are limited to stacks cannot use operations marked "whole cluster" or "admin".

Later versions may add fields and enumerated values. The schema of an \`application/x-ndjson\` response describes one line.`;

const securitySchemes = {
  token: { type: 'http', scheme: 'bearer', description: 'An access token from `shoal token create`' },
  certificate: {
    type: 'mutualTLS',
    description: 'A client certificate, on a TCP address with `--tlsverify`. Grants the role `admin`',
  },
  session: {
    type: 'apiKey',
    in: 'cookie',
    name: '__Host-shoal-session',
    description: "Valid only for the dashboard's own page",
  },
};

const errorSchema = object(
  { message: text('For people. The wording may change'), code: choice(Object.keys(errorCodes), 'For programs') },
  { Reasons: list(output('Reason')) },
);
const errorResponse = (description: string) => response(description, json(reference('Error')));
const commonErrors = {
  Unauthorized: errorResponse('The access token is missing, unknown or expired'),
  Forbidden: errorResponse('The access token lacks the required role, or is limited to other stacks'),
  Error: errorResponse(
    `An error. Status by code: ${Object.entries(errorCodes)
      .map(([code, status]) => `\`${code}\` ${status}`)
      .join(', ')}`,
  ),
};
const commonError = (name: keyof typeof commonErrors) => ({ $ref: `#/components/responses/${name}` });

/** The text of the OpenAPI description. Runs the compiler in a child process. */
export function openAPIDocument(): string {
  const endpoints = describeEndpoints();
  const paths: Record<string, object> = {};
  for (const endpoint of endpoints) {
    const { method, pattern } = endpoint.route;
    paths[pattern] = { ...paths[pattern], [method.toLowerCase()]: describeOperation(endpoint) };
  }
  const { version, license } = JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8'));
  const document = {
    openapi: '3.1.0',
    info: { title: 'Shoal API', version, description: introduction, license: { name: license, identifier: license } },
    servers: [
      {
        url: 'https://{manager}',
        variables: { manager: { default: 'localhost:8443', description: "A manager's `--dashboard-addr`" } },
      },
    ],
    security: Object.keys(securitySchemes).map((name) => ({ [name]: [] })),
    tags: [...new Set(endpoints.map(({ group }) => group))].map((name) => ({ name })),
    paths,
    components: { securitySchemes, responses: commonErrors, schemas: collectSchemas(paths) },
  };
  return stringify(document, { aliasDuplicateObjects: false, lineWidth: 160, compat: 'yaml-1.1' });
}

function describeOperation(endpoint: Endpoint) {
  const { id, group, summary, details = '', role, body, required = [], responses, errors = {} } = endpoint;
  const parameters = describeParameters(endpoint);
  return {
    operationId: id,
    tags: [group],
    summary,
    description: `${details} Required role: ${role}.`.trim(),
    'x-required-role': role.split(',')[0],
    ...(role === 'none' && { security: [{}, { token: [] }, { session: [] }] }),
    ...(parameters.length > 0 && { parameters }),
    ...(body && { requestBody: { required: required.includes('body'), content: body } }),
    responses: {
      ...responses,
      ...(role !== 'none' && { 401: commonError('Unauthorized'), 403: commonError('Forbidden') }),
      ...Object.fromEntries(Object.entries(errors).map(([status, meaning]) => [status, errorResponse(meaning)])),
      default: commonError('Error'),
    },
  };
}

function describeParameters({ route, path, query, headers, process, required = [] }: Endpoint) {
  const inPath = [...route.pattern.matchAll(/\{(\w+)\}/g)].map(([, name]) => [name!, text(path)] as const);
  const processHeader = process && {
    'Shoal-Process': {
      ...base64('The process to start, as JSON in base64'),
      contentMediaType: 'application/json',
      contentSchema: object({}, process),
    },
  };
  const places: Record<string, Fields> = {
    path: Object.fromEntries(inPath),
    query,
    header: { ...headers, ...processHeader },
  };
  const mandatory = [...required, 'Connection', 'Upgrade', 'Shoal-Process'];
  return Object.entries(places).flatMap(([place, fields]) =>
    Object.entries(fields).map(([name, { description, ...schema }]) => ({
      name,
      in: place,
      description,
      ...((place === 'path' || mandatory.includes(name)) && { required: true }),
      schema,
    })),
  );
}

/** All schemas that `paths` refer to, directly or not. */
function collectSchemas(paths: object): Fields {
  const messages = loadCommentedMessages();
  const types: Fields = { ...typeSchemas(messages), Error: errorSchema };
  // Not an enumeration: every release adds codes, and generated clients would reject them.
  types.Problem!.properties!.Code = text('One of the codes in problems.md');
  const schemas = new Map<string, Schema>();
  const visit = (value: object, isMessage: boolean) => {
    for (const name of JSON.stringify(value).match(/(?<=#\/components\/schemas\/)\w+/g) ?? []) {
      // `toJSON` omits empty fields, which the message's type requires.
      if (isMessage && name in types)
        throw new Error(`${name} is sent in two forms: give its type another name in BodyTypes`);
      if (schemas.has(name)) continue;
      schemas.set(name, types[name] ?? messageSchema(messages, name));
      visit(schemas.get(name)!, !(name in types));
    }
  };
  visit(paths, false);
  return Object.fromEntries([...schemas].sort(([a], [b]) => (a < b ? -1 : 1)));
}
