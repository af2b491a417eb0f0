import { json, noContent, type OperationGroups, ok, response } from '../operation.js';
import { input, integer, list, output } from '../schema.js';

const path = 'Name of the stack';

export const gitOperations: OperationGroups = {
  'Deployments from git': {
    'GET /shoal/git': {
      id: 'listGitSources',
      summary: 'List the stacks that are deployed from git',
      responses: ok(list(output('GitStatus'))),
    },
    'GET /shoal/stacks/{name}/git': {
      id: 'getGitSource',
      summary: "Get a stack's repository, keys, webhook and latest runs",
      path,
      responses: ok(output('GitStatus')),
    },
    'POST /shoal/stacks/{name}/git': {
      id: 'deployFromGit',
      summary: 'Deploy the latest commit, optionally with new settings',
      details: 'Send `{"Location": "URL#REF:DIRECTORY"}` the first time, and `{}` to deploy again.',
      path,
      required: ['body'],
      body: json(input('GitRequest')),
      responses: { 202: response('The run is queued', json(output('GitResult'))) },
    },
    'DELETE /shoal/stacks/{name}/git': {
      id: 'removeGitSource',
      summary: 'Disconnect a stack from git, and delete its keys and variables',
      path,
      responses: noContent,
    },
    'GET /shoal/stacks/{name}/git/log': {
      id: 'getGitLog',
      summary: 'Get the log of a run',
      path,
      query: {
        run: integer('Number of the run (default: the latest one whose commit touched the stack)'),
        offset: integer('`Offset` of the previous response, to get only what follows'),
      },
      responses: ok(output('GitLogPage')),
    },
    'POST /shoal/stacks/{name}/git/pause': {
      id: 'pauseGitSource',
      summary: 'Stop deploying new commits',
      path,
      responses: noContent,
    },
    'POST /shoal/stacks/{name}/git/resume': {
      id: 'resumeGitSource',
      summary: 'Deploy new commits again',
      path,
      responses: noContent,
    },
  },
};
