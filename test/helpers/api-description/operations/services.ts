import { volumeModes } from '../../../../src/features/one-off/terms.js';
import { followModes } from '../../../../src/model/service/image-following.js';
import { binary, json, nameOrID, noContent, type OperationGroups, ok, okWithoutBody, response } from '../operation.js';
import { choice, flag, input, integer, list, object, output, text, typed } from '../schema.js';

const updateControl = {
  path: nameOrID('service'),
  query: { version: integer('`Version.Index` of the service') },
  required: ['version'],
  responses: ok(output('Preview'), 'Success. Only a dry run has a body'),
  errors: {
    400: 'The update is not in a state that allows this',
    500: '`out-of-sequence`: the service has changed since `version`',
  },
};
const stack = 'Name of the stack';
const deployment = {
  path: stack,
  required: ['body'],
  responses: ok(output('DeployResult'), 'A step for each object'),
  errors: {
    409: 'A conflict, such as changes that no longer match `Fingerprint`',
    503: 'The outcome is unknown. Repeat the request with the same `RequestID`',
  },
};
const downtime = {
  path: stack,
  body: json(input('DowntimeRequest')),
  responses: ok(
    output('DowntimeResult'),
    'The change is stored. `ServiceStatus.Downtime` of each service shows its progress',
  ),
};
const task = 'A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task';
const path = text('Absolute path in the container');
const tar = { 'application/x-tar': {} };
const upgradeTo = (protocol: string) => ({ Connection: choice(['Upgrade']), Upgrade: choice([protocol]) });
const switched = { 101: response('The connection switches to the requested protocol, which api.md describes') };
const processFields = {
  Cmd: list(text()),
  Env: list(text()),
  User: text(),
  WorkingDir: text(),
  AttachStdin: flag(),
  Terminal: object({ columns: integer(), rows: integer() }),
};

export const serviceOperations: OperationGroups = {
  Services: {
    'GET /shoal/rollouts': {
      id: 'listRollouts',
      summary: 'Get the deployment progress of a service or stack',
      details: 'Give either `service` or `stack`. Fields may change in any version.',
      query: {
        service: text(nameOrID('service')),
        stack: text(stack),
        deployment: text('The number of the deployment whose release is shown'),
      },
      responses: ok(list(typed('Rollout'))),
    },
    'POST /shoal/services/{id}/pause': {
      id: 'pauseUpdate',
      summary: 'Pause an update or rollback',
      details: 'Task replacements that have already started are completed.',
      ...updateControl,
    },
    'POST /shoal/services/{id}/resume': {
      id: 'resumeUpdate',
      summary: 'Resume a paused update or rollback',
      details: 'Unlike an update with the same specification, this keeps the target of `rollback=previous`.',
      ...updateControl,
    },
    'POST /shoal/services/{id}/promote': {
      id: 'promoteCanaries',
      summary: 'Promote canaries, so that the update replaces all tasks',
      details: 'Also works if the canaries have failed.',
      ...updateControl,
    },
    'POST /shoal/image-updates/check': {
      id: 'checkImages',
      summary: 'Check registries for newer images, without storing the result',
      body: json(
        object(
          {},
          {
            Services: list(text(), 'Names or IDs (default: all services that follow their image)'),
            Follow: choice(followModes, "Overrides the services' label"),
          },
        ),
      ),
      responses: ok(list(typed('CheckedService'))),
    },
  },
  Stacks: {
    'POST /shoal/stacks/{name}/deploy': {
      id: 'deployStack',
      summary: 'Deploy a stack from the specifications of all its networks, secrets, configs and services',
      body: json(input('DeployRequest')),
      ...deployment,
    },
    'POST /shoal/stacks/{name}/compose': {
      id: 'deployComposeFile',
      summary: 'Deploy a stack from the text of a Compose file',
      body: json(
        object(
          { Compose: text('Text of the Compose file') },
          {
            Variables: text('Variables to interpolate, such as `TAG=2`, one per line'),
            Prune: flag('Remove services that are not in the file'),
            RunJobs: flag('Run jobs without a schedule again, even if nothing changes'),
            RequestID: text('An ID of your choice. A repeated request is applied only once'),
            User: text('Author to record in the history'),
            Fingerprint: text('`Fingerprint` of a dry run. The request fails if it would now make different changes'),
          },
        ),
      ),
      ...deployment,
    },
    'GET /shoal/stacks/{name}/compose': {
      id: 'exportComposeFile',
      summary: 'Export a stack as a Compose file',
      details: 'Secrets and configs are declared as `external`, without their content.',
      path: stack,
      responses: { 200: response('The Compose file', { 'application/yaml': {} }) },
    },
    'POST /shoal/stacks/{name}/project': {
      id: 'planProject',
      summary: "Find out where a project's relative bind mounts lie on the nodes",
      details: 'Changes nothing. Send the result as `Project` with the deployment.',
      path: stack,
      required: ['body'],
      body: json(input('ProjectRequest')),
      responses: ok(output('ProjectPlan')),
    },
    'POST /shoal/stacks/{name}/files': {
      id: 'uploadProjectFiles',
      summary: "Upload a project's files",
      details: 'The body is a series of blobs of up to 1 MiB, each after its length as four big-endian bytes.',
      path: stack,
      query: { uploads: text('SHA-256 digests of uploads, separated by commas') },
      body: binary,
      responses: ok(output('MissingBlobs'), 'The blobs that the uploads still lack'),
    },
    'POST /shoal/stacks/{name}/rollback': {
      id: 'rollBackStack',
      summary: 'Roll a stack back to an earlier deployment',
      details: 'Send `{}`, or choose the deployment with `{"To": 3}`.',
      body: json(input('RollbackRequest')),
      ...deployment,
    },
    'GET /shoal/builders': {
      id: 'listBuilders',
      summary:
        "List the nodes that build a service's image, one for each platform. The header Shoal-Builder sends a build to one of them",
      query: {
        platforms: text('Only these, separated by commas'),
        constraints: text('The placement constraints of the service, as a JSON array'),
      },
      responses: ok(list(output('Builder'))),
    },
    'POST /shoal/stacks/{name}/accept': {
      id: 'acceptRelease',
      summary: 'Keep the release of a stack, and end its watch',
      responses: noContent,
    },
    'POST /shoal/stacks/{name}/stop': { id: 'stopStack', summary: 'Stop a stack', ...downtime },
    'POST /shoal/stacks/{name}/start': { id: 'startStack', summary: 'Start a stopped stack', ...downtime },
    'POST /shoal/stacks/{name}/restart': {
      id: 'restartStack',
      summary: 'Stop a stack, and start it again',
      ...downtime,
    },
    'POST /shoal/stacks/{name}/maintenance/on': {
      id: 'beginMaintenance',
      summary: 'Turn on maintenance mode for a stack',
      ...downtime,
    },
    'POST /shoal/stacks/{name}/maintenance/off': {
      id: 'endMaintenance',
      summary: 'Turn off maintenance mode for a stack',
      ...downtime,
    },
    'GET /shoal/stacks/{name}/history': {
      id: 'getStackHistory',
      summary: "List a stack's deployments",
      path: stack,
      responses: ok(output('StackHistory')),
    },
    'GET /shoal/stacks/{name}/history/diff': {
      id: 'compareDeployments',
      summary: 'Compare two deployments, with secrets concealed',
      path: stack,
      query: {
        from: integer('Number of the first deployment'),
        to: integer('Number of the second deployment (default: the latest)'),
      },
      required: ['from'],
      responses: ok(output('DeployResult'), 'A step for each object that differs'),
    },
  },
  'Commands, files and ports of tasks': {
    'GET /shoal/tasks/{id}/exec': {
      id: 'execInTask',
      summary: 'Run a command in a task',
      path: task,
      headers: upgradeTo('shoal-process'),
      process: processFields,
      responses: switched,
    },
    'GET /shoal/services/{id}/run': {
      id: 'runOneOff',
      summary: 'Run a one-off command in a new task',
      path: 'A service, or `SERVICE.SLOT`',
      headers: { ...upgradeTo('shoal-process'), 'X-Registry-Auth': text("Registry credentials, as in Docker's API") },
      process: {
        ...processFields,
        Entrypoint: list(text(), '`[""]` for none'),
        Image: text(),
        Node: text(),
        Volumes: choice(volumeModes),
      },
      responses: switched,
    },
    'GET /shoal/tasks/{id}/shell': {
      id: 'openShell',
      summary: 'Open a shell in a task over a WebSocket',
      path: 'ID of the task',
      headers: upgradeTo('websocket'),
      query: {
        columns: integer('Terminal width (default: 80)'),
        rows: integer('Terminal height (default: 24)'),
        command: list(text(), "The command and its arguments (default: the image's best shell)"),
      },
      responses: switched,
    },
    'GET /shoal/tasks/{id}/port-forward': {
      id: 'forwardPorts',
      summary: 'Forward TCP connections to a task',
      path: task,
      headers: upgradeTo('shoal-port-forward'),
      query: { ports: text('Up to 64 comma-separated ports') },
      required: ['ports'],
      responses: switched,
    },
    'GET /shoal/tasks/{id}/stat': {
      id: 'statPath',
      summary: 'Get the type and size of a path in a task, and warnings about writing to it',
      path: task,
      query: { path },
      required: ['path'],
      responses: ok(typed('PathStat')),
    },
    'GET /shoal/tasks/{id}/archive': {
      id: 'downloadArchive',
      summary: 'Download files from a task',
      path: task,
      query: { path },
      required: ['path'],
      responses: { 200: response('A tar archive', tar) },
    },
    'PUT /shoal/tasks/{id}/archive': {
      id: 'uploadArchive',
      summary: 'Extract an uncompressed tar archive into a directory of a task',
      path: task,
      query: { path, copyUIDGID: flag("Make the container's user the owner of the files. Requires the role `admin`") },
      body: tar,
      required: ['path', 'body'],
      responses: okWithoutBody,
    },
  },
  'HTTP routes and certificates': {
    'GET /shoal/http-routes': {
      id: 'listHttpRoutes',
      summary: 'List HTTP routes',
      details: 'The filter `host` matches a prefix.',
      filters: ['host', 'service', 'source', 'stack', 'state'],
      responses: ok(list(typed('HttpRoute'))),
    },
    'GET /shoal/http-routes/logs': {
      id: 'getAccessLogs',
      summary: 'Read or follow the access logs of all HTTP proxies',
      query: {
        service: text(nameOrID('service')),
        host: text('Requested hostname'),
        since: text('Unix timestamp of the start'),
        until: text('Unix timestamp of the end'),
        grep: text('Regular expression that lines must match'),
        tail: text('How many of the newest matching lines of each proxy to return, or `all`'),
        follow: flag('Keep sending new lines'),
      },
      responses: {
        200: response('Frames as in container logs. Stream 1 has a JSON line per request, 0 warnings, and 3 an error', {
          'application/vnd.docker.multiplexed-stream': {},
        }),
      },
    },
    'GET /shoal/certificates': {
      id: 'listCertificates',
      summary: 'List certificates, without their keys',
      details: 'The filter `name` matches a prefix.',
      filters: ['issuer', 'name', 'service', 'state'],
      responses: ok(list(typed('Certificate'))),
    },
    'POST /shoal/certificates/import': {
      id: 'importCertificate',
      summary: 'Import a certificate, to be served until its renewal is due',
      body: json(object({ ChainPEM: text('Certificate chain'), KeyPEM: text('Private key') })),
      required: ['body'],
      responses: ok(list(typed('ImportedName')), 'A result for each hostname'),
    },
    'POST /shoal/certificates/{name}/renew': {
      id: 'renewCertificate',
      summary: 'Start the renewal of a certificate immediately',
      path: nameOrID('certificate'),
      responses: okWithoutBody,
      errors: { 400: 'The CA has requested a delay, or the certificate is unused or comes from a secret' },
    },
    'GET /shoal/certificate-authority': {
      id: 'getPrivateCA',
      summary: 'Get the root certificate of the private CA',
      responses: ok(typed('PrivateRoots')),
      errors: { 404: 'No route has needed the private CA yet' },
    },
    'POST /shoal/certificate-authority/rotate': {
      id: 'rotatePrivateCA',
      summary: 'Start, finish or abort a rotation of the private CA',
      query: { step: choice(['start', 'finish', 'abort'], 'Default: `start`') },
      responses: okWithoutBody,
    },
  },
};
