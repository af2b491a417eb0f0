import type { RouteAccess } from '../../../../src/api/access/permissions.js';

/** Who may use the routes of the core, so that no edit of a route changes that unnoticed. */
export const expectedAccess: Record<RouteAccess, string> = {
  everyone: `
    GET /_ping, HEAD /_ping, GET /shoal/ui, HEAD /shoal/ui, GET /shoal/ui/, HEAD /shoal/ui/, GET /shoal/ui/{file}, HEAD /shoal/ui/{file},
    GET /shoal/session, POST /shoal/session, DELETE /shoal/session`,
  viewers: `
    GET /shoal/trash, GET /shoal/events, GET /shoal/stacks/{name}/history/diff,
    GET /info, GET /version, GET /events, GET /nodes, GET /nodes/{id}, GET /services, GET /services/{id}, GET /services/{id}/logs,
    GET /shoal/services/{id}/replicas, GET /shoal/stacks/{name}/compose, GET /tasks, GET /tasks/{id}, GET /tasks/{id}/logs, GET /secrets,
    GET /secrets/{id}, GET /configs, GET /configs/{id}, GET /networks, GET /networks/{id}, GET /shoal/volumes, GET /shoal/volumes/{id},
    GET /shoal/usage, GET /shoal/services/{id}/usage, GET /shoal/nodes/{id}/usage,
    GET /shoal/live, GET /shoal/live/load, GET /shoal/volume-moves, GET /shoal/volume-moves/{id}, GET /shoal/volume-copies,
    GET /shoal/volume-backups, GET /shoal/volume-backups/{id}, GET /shoal/http-routes, GET /shoal/http-routes/logs, GET /shoal/certificates, GET /shoal/certificate-authority`,
  viewersOfAll: `
    GET /shoal/daemon, GET /shoal/networks/verify, GET /shoal/metrics, HEAD /shoal/metrics, GET /shoal/healthz, HEAD /shoal/healthz,
    GET /shoal/readyz, HEAD /shoal/readyz, GET /shoal/status/node`,
  operators: `
    POST /shoal/trash/{id}/restore, DELETE /shoal/trash, DELETE /shoal/trash/{id},
    POST /shoal/stacks/{name}/project, POST /shoal/stacks/{name}/files,
    POST /shoal/stacks/{name}/stop, POST /shoal/stacks/{name}/start, POST /shoal/stacks/{name}/restart,
    POST /shoal/stacks/{name}/maintenance/on, POST /shoal/stacks/{name}/maintenance/off,
    POST /services/create, POST /services/{id}/update, DELETE /services/{id}, POST /shoal/services/{id}/pause, POST /shoal/services/{id}/resume,
    POST /shoal/services/{id}/promote, GET /shoal/tasks/{id}/shell, GET /shoal/tasks/{id}/exec,
    GET /shoal/tasks/{id}/stat, GET /shoal/tasks/{id}/archive, PUT /shoal/tasks/{id}/archive, GET /shoal/tasks/{id}/port-forward,
    POST /secrets/create, POST /secrets/{id}/update, DELETE /secrets/{id},
    GET /shoal/services/{id}/run,
    POST /configs/create, POST /configs/{id}/update, DELETE /configs/{id}, POST /networks/create, DELETE /networks/{id},
    POST /shoal/volumes/{id}/move, POST /shoal/volumes/{id}/promote, POST /shoal/volume-moves/{id}/cancel, DELETE /shoal/volume-copies/{id},
    POST /shoal/volumes/{id}/backup, POST /shoal/volume-backups/{id}/cancel, POST /shoal/volume-snapshots, POST /shoal/volumes/{id}/restore,
    POST /shoal/backup-checks, GET /shoal/backup-checks/{id}, POST /shoal/volumes/{id}/verify,
    DELETE /shoal/volumes/{id}, DELETE /shoal/stacks/{name}/volumes, DELETE /volumes/{name},
    POST /shoal/volumes/{id}/restore-in-place, POST /shoal/volumes/{id}/snapshot-files,
    POST /shoal/image-updates/check`,
  operatorsOfAll: `
    POST /nodes/{id}/update, POST /shoal/nodes/{id}/drain, POST /shoal/doctor`,
  admins: `
    DELETE /nodes/{id}, GET /swarm, POST /swarm/init, POST /swarm/join, POST /swarm/leave, POST /swarm/update, GET /swarm/unlockkey,
    POST /shoal/volume-backups, GET /shoal/recovery, POST /shoal/recovery, GET /shoal/backup-password-rotation, POST /shoal/backup-password-rotation,
    GET /shoal/upgrade, POST /shoal/upgrade/runs/{id}, DELETE /shoal/upgrade/runs/{id},
    POST /swarm/unlock, POST /shoal/backup, POST /shoal/backup/check, POST /shoal/restore, POST /shoal/import, POST /shoal/tasks/{id}/stop,
    GET /shoal/import/survey, POST /shoal/stacks/{name}/takeover/mounts, GET /shoal/stacks/{name}/takeover, DELETE /shoal/stacks/{name}/takeover,
    GET /shoal/receivers, POST /shoal/receivers/create, GET /shoal/receivers/{id}, POST /shoal/receivers/{id}/update, DELETE /shoal/receivers/{id},
    POST /shoal/receivers/{id}/test,
    GET /shoal/upgrade/nodes/{id}, POST /shoal/upgrade/nodes/{id}/package, POST /shoal/upgrade/nodes/{id}/install,
    GET /shoal/tokens, POST /shoal/tokens/create, GET /shoal/tokens/{id}, DELETE /shoal/tokens/{id}, POST /networks/prune,
    POST /shoal/certificate-authority/rotate,
    POST /networks/{id}/connect, POST /networks/{id}/disconnect, POST /containers/create, POST /containers/{id}/start,
    POST /containers/{id}/restart, POST /shoal/certificates/{name}/renew, POST /shoal/certificates/import`,
};

/** The role, and whether callers who are limited to stacks are let in. */
export const expectedRights = {
  everyone: [undefined, true],
  viewers: ['view', true],
  viewersOfAll: ['view', false],
  operators: ['operate', true],
  operatorsOfAll: ['operate', false],
  admins: ['admin', false],
} as const;
