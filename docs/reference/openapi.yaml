openapi: 3.1.0
info:
  title: Shoal API
  version: 0.6.0
  description: |-
    The endpoints that Shoal adds to the Docker Engine API. Generated from the code by `npm run docs`.

    Requests on the Unix socket /var/run/shoal.sock need no credentials and have the role `admin`. A manager's `--dashboard-addr` requires an access token.

    Each operation names the minimum role that an access token needs. Tokens that are limited to stacks cannot use operations marked "whole cluster" or "admin".

    Later versions may add fields and enumerated values. The schema of an `application/x-ndjson` response describes one line.
  license:
    name: Apache-2.0
    identifier: Apache-2.0
servers:
  - url: https://{manager}
    variables:
      manager:
        default: localhost:8443
        description: A manager's `--dashboard-addr`
security:
  - token: []
  - certificate: []
  - session: []
tags:
  - name: Status and health
  - name: Resource usage
  - name: Notifications
  - name: Dashboard
  - name: Services
  - name: Stacks
  - name: Commands, files and ports of tasks
  - name: HTTP routes and certificates
  - name: Deployments from git
  - name: Volumes
  - name: Volume backups
  - name: Trash
  - name: Settings
  - name: Access tokens and sessions
  - name: Cluster backup and restore
  - name: Migration from Docker Swarm
  - name: Upgrades
paths:
  /shoal/status:
    get:
      operationId: getStatus
      tags:
        - Status and health
      summary: Get the cluster summary, problems and service states
      description: "Also works without a leader. A problem keeps its `ID` while it lasts. Required role: view."
      x-required-role: view
      parameters:
        - name: singlePointsOfFailure
          in: query
          description: Add `SinglePointsOfFailure`, in the form of problems
          schema:
            type: boolean
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StatusReport"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/status/node:
    get:
      operationId: getNodeStatus
      tags:
        - Status and health
      summary: Get this node's own view of its tasks, problems and peers
      description: "Also works on a worker. Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LocalStatus"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/daemon:
    get:
      operationId: getDaemon
      tags:
        - Status and health
      summary: Get the daemon's version and readiness
      description: "`shoal upgrade` waits for `Ready` after it restarts the daemon. Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Version:
                    type: string
                  Build:
                    type: string
                    description: Distinguishes builds of the same version
                  Ready:
                    type: boolean
                    description: Whether the node has fully resumed its work. Always true outside a cluster
                  PendingReason:
                    type: string
                    description: What the node is waiting for
                  Tasks:
                    type: object
                    properties:
                      Assigned:
                        type: integer
                        description: Tasks of this node
                      Adopted:
                        type: integer
                        description: Tasks whose containers the daemon knows
                    required:
                      - Assigned
                      - Adopted
                required:
                  - Version
                  - Build
                  - Ready
                  - PendingReason
                  - Tasks
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/metrics:
    get:
      operationId: getMetrics
      tags:
        - Status and health
      summary: Get Prometheus metrics
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: Metrics in the text format
          content:
            text/plain: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: getMetricsHeaders
      tags:
        - Status and health
      summary: Get Prometheus metrics (headers only)
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: Metrics in the text format
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/healthz:
    get:
      operationId: getHealth
      tags:
        - Status and health
      summary: Check that the daemon responds
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: The daemon works
          content:
            text/plain: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: getHealthHeaders
      tags:
        - Status and health
      summary: Check that the daemon responds (headers only)
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: The daemon works
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/readyz:
    get:
      operationId: getReadiness
      tags:
        - Status and health
      summary: Check that the node is ready for traffic
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: The node is ready
          content:
            text/plain: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "503":
          description: Why the node is not ready, one reason per line
          content:
            text/plain: {}
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: getReadinessHeaders
      tags:
        - Status and health
      summary: Check that the node is ready for traffic (headers only)
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: The node is ready
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "503":
          description: Why the node is not ready, one reason per line
        default:
          $ref: "#/components/responses/Error"
  /shoal/doctor:
    post:
      operationId: diagnose
      tags:
        - Status and health
      summary: Run the checks of `shoal doctor`
      description: "Works on any node, and responds within 30 seconds. Required role: operate, whole cluster."
      x-required-role: operate
      parameters:
        - name: node
          in: query
          description: Check only this node
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Diagnosis"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/networks/verify:
    get:
      operationId: verifyNetworks
      tags:
        - Status and health
      summary: Compare the node's kernel network configuration with the cluster state
      description: "Required role: view, whole cluster."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Revision:
                    type: integer
                    description: Revision of the state that was compared
                  Differences:
                    type: array
                    description: A sentence for each difference
                    items:
                      type: string
                  Delays:
                    type: object
                    properties:
                      Count:
                        type: integer
                      Median:
                        type: integer
                      Max:
                        type: integer
                    required:
                      - Count
                      - Median
                      - Max
                    description: How long the last 256 changes took to apply, in milliseconds
                  Unreachable:
                    type: array
                    description: Nodes whose tasks this node avoids. Omitted if there are none
                    items:
                      type: object
                      properties:
                        NodeID:
                          type: string
                        Addr:
                          type: string
                      required:
                        - NodeID
                        - Addr
                required:
                  - Revision
                  - Differences
                  - Delays
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/events:
    get:
      operationId: listEvents
      tags:
        - Status and health
      summary: List or follow the cluster's events, oldest first
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: since
          in: query
          description: Unix timestamp of the start
          schema:
            type: string
        - name: until
          in: query
          description: Unix timestamp of the end
          schema:
            type: string
        - name: tail
          in: query
          description: How many of the newest events to return, or `all`. `Omitted` counts the others
          schema:
            type: string
        - name: follow
          in: query
          description: Keep sending lines, which may have no events. Cannot be combined with `until`
          schema:
            type: boolean
        - name: filters
          in: query
          description: "JSON as in Docker's API, such as `{\"service\":[\"web\"]}`. Filters: `type`, `stack`, `service`, `node`, `user`"
          schema:
            type: string
      responses:
        "200":
          description: The events, or a stream with `follow`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/EventPage"
            application/x-ndjson:
              schema:
                $ref: "#/components/schemas/EventPage"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/usage:
    get:
      operationId: getUsage
      tags:
        - Resource usage
      summary: Get the current resource usage by service, node or task
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: by
          in: query
          description: "What a row describes (default: `service`)"
          schema:
            type: string
            enum:
              - service
              - node
              - task
        - name: service
          in: query
          description: Include only this service
          schema:
            type: string
        - name: stack
          in: query
          description: Include only this stack
          schema:
            type: string
        - name: stream
          in: query
          description: Keep sending one object per line
          schema:
            type: boolean
      responses:
        "200":
          description: The usage, or a stream with `stream`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Usage"
            application/x-ndjson:
              schema:
                $ref: "#/components/schemas/Usage"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/usage:
    get:
      operationId: getServiceUsage
      tags:
        - Resource usage
      summary: Get a service's usage over the last 24 hours
      description: "`Times` are Unix timestamps. `Series` has `null` for gaps, and `Partial` has the indexes of incomplete values. Required role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: Name or ID of the service
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ServiceHistory"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/nodes/{id}/usage:
    get:
      operationId: getNodeUsage
      tags:
        - Resource usage
      summary: Get a node's usage over the last 24 hours
      description: "`Times` are Unix timestamps. `Series` has `null` for gaps, and `Partial` has the indexes of incomplete values. Required role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: Name or ID of the node
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeHistory"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/replicas:
    get:
      operationId: getReplicaHistory
      tags:
        - Resource usage
      summary: Get a service's replica counts over the last hour
      description: "This manager's records start at `since`. Each count is valid from `at` until the next count. Both times are milliseconds since 1970. Required
        role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: Name or ID of the service
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReplicaCounts"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/system/df:
    get:
      operationId: getDiskUsage
      tags:
        - Resource usage
      summary: Get the disk usage of nodes
      description: "Required role: view, whole cluster."
      x-required-role: view
      parameters:
        - name: nodes
          in: query
          description: "Comma-separated names or IDs of nodes (default: all)"
          schema:
            type: string
      responses:
        "200":
          description: For each node, either its usage or `Error`
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/NodeDiskUsage"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/system/prune:
    post:
      operationId: pruneNodes
      tags:
        - Resource usage
      summary: Remove unused images and build cache from nodes
      description: "Required role: operate, whole cluster."
      x-required-role: operate
      parameters:
        - name: nodes
          in: query
          description: "Comma-separated names or IDs of nodes (default: all)"
          schema:
            type: string
        - name: untagged
          in: query
          description: Also remove untagged images. Requires the role `admin`
          schema:
            type: boolean
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: For each node, either its result or `Error`
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/NodePruneResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/receivers:
    get:
      operationId: listReceivers
      tags:
        - Notifications
      summary: List notification receivers
      description: "Full URLs, tokens and keys are never returned. Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ReceiverInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/receivers/{id}:
    get:
      operationId: getReceiver
      tags:
        - Notifications
      summary: Get a receiver's settings and state
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the receiver
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReceiverInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: removeReceiver
      tags:
        - Notifications
      summary: Remove a receiver
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the receiver
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: Dry run
          content:
            application/json:
              schema:
                type: object
                properties:
                  Receiver:
                    $ref: "#/components/schemas/ReceiverInfo"
                required:
                  - Receiver
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/receivers/create:
    post:
      operationId: createReceiver
      tags:
        - Notifications
      summary: Create a receiver
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ReceiverSettingsInput"
      responses:
        "200":
          description: Dry run, with the `Request` of a test message
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReceiverResult"
        "201":
          description: Created. `SigningKey` is set if it was generated
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReceiverResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The name is taken
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/receivers/{id}/update:
    post:
      operationId: updateReceiver
      tags:
        - Notifications
      summary: Update a receiver
      description: "Send only the fields to change. An empty field gets its default, and an empty `SigningKey` generates a new key. Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the receiver
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ReceiverSettingsInput"
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReceiverResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/receivers/{id}/test:
    post:
      operationId: testReceiver
      tags:
        - Notifications
      summary: Send a test message from the leader
      description: "The status is 200 even if delivery fails: check that `Err` is empty. A dry run returns the `Request` instead of sending it. Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the receiver
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReceiverTestResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/live:
    get:
      operationId: followState
      tags:
        - Dashboard
      summary: Stream the dashboard's view of the cluster, then every change
      description: "Fields may change in any version. Required role: view."
      x-required-role: view
      responses:
        "200":
          description: A stream until the client disconnects. Empty lines are heartbeats
          content:
            application/x-ndjson:
              schema:
                $ref: "#/components/schemas/LiveUpdate"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/live/load:
    get:
      operationId: followLoad
      tags:
        - Dashboard
      summary: Stream the load of nodes every five seconds
      description: "Fields may change in any version. Required role: view."
      x-required-role: view
      parameters:
        - name: node
          in: query
          description: Also report the tasks of the node with this ID
          schema:
            type: string
        - name: service
          in: query
          description: Also report the tasks of the service with this ID
          schema:
            type: string
      responses:
        "200":
          description: A stream until the client disconnects
          content:
            application/x-ndjson:
              schema:
                $ref: "#/components/schemas/LoadUpdate"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/ui:
    get:
      operationId: redirectToDashboard
      tags:
        - Dashboard
      summary: Redirect to the dashboard
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "308":
          description: Redirect to `/shoal/ui/`
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: redirectToDashboardHeaders
      tags:
        - Dashboard
      summary: Redirect to the dashboard (headers only)
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "308":
          description: Redirect to `/shoal/ui/`
        default:
          $ref: "#/components/responses/Error"
  /shoal/ui/:
    get:
      operationId: getDashboard
      tags:
        - Dashboard
      summary: Get the dashboard page
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "200":
          description: The page
          content:
            text/html: {}
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: getDashboardHeaders
      tags:
        - Dashboard
      summary: Get the dashboard page (headers only)
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "200":
          description: The page
        default:
          $ref: "#/components/responses/Error"
  /shoal/ui/{file}:
    get:
      operationId: getDashboardFile
      tags:
        - Dashboard
      summary: Get a static file of the dashboard
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      parameters:
        - name: file
          in: path
          description: Name of the file
          required: true
          schema:
            type: string
      responses:
        "200":
          description: The file
          content:
            "*/*": {}
        default:
          $ref: "#/components/responses/Error"
    head:
      operationId: getDashboardFileHeaders
      tags:
        - Dashboard
      summary: Get a static file of the dashboard (headers only)
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      parameters:
        - name: file
          in: path
          description: Name of the file
          required: true
          schema:
            type: string
      responses:
        "200":
          description: The file
        default:
          $ref: "#/components/responses/Error"
  /shoal/rollouts:
    get:
      operationId: listRollouts
      tags:
        - Services
      summary: Get the deployment progress of a service or stack
      description: "Give either `service` or `stack`. Fields may change in any version. Required role: view."
      x-required-role: view
      parameters:
        - name: service
          in: query
          description: Name or ID of the service
          schema:
            type: string
        - name: stack
          in: query
          description: Name of the stack
          schema:
            type: string
        - name: deployment
          in: query
          description: The number of the deployment whose release is shown
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/Rollout"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/pause:
    post:
      operationId: pauseUpdate
      tags:
        - Services
      summary: Pause an update or rollback
      description: "Task replacements that have already started are completed. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the service
          required: true
          schema:
            type: string
        - name: version
          in: query
          description: "`Version.Index` of the service"
          required: true
          schema:
            type: integer
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: Success. Only a dry run has a body
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Preview"
        "400":
          description: The update is not in a state that allows this
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "500":
          description: "`out-of-sequence`: the service has changed since `version`"
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/resume:
    post:
      operationId: resumeUpdate
      tags:
        - Services
      summary: Resume a paused update or rollback
      description: "Unlike an update with the same specification, this keeps the target of `rollback=previous`. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the service
          required: true
          schema:
            type: string
        - name: version
          in: query
          description: "`Version.Index` of the service"
          required: true
          schema:
            type: integer
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: Success. Only a dry run has a body
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Preview"
        "400":
          description: The update is not in a state that allows this
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "500":
          description: "`out-of-sequence`: the service has changed since `version`"
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/promote:
    post:
      operationId: promoteCanaries
      tags:
        - Services
      summary: Promote canaries, so that the update replaces all tasks
      description: "Also works if the canaries have failed. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the service
          required: true
          schema:
            type: string
        - name: version
          in: query
          description: "`Version.Index` of the service"
          required: true
          schema:
            type: integer
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      responses:
        "200":
          description: Success. Only a dry run has a body
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Preview"
        "400":
          description: The update is not in a state that allows this
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "500":
          description: "`out-of-sequence`: the service has changed since `version`"
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/image-updates/check:
    post:
      operationId: checkImages
      tags:
        - Services
      summary: Check registries for newer images, without storing the result
      description: "Required role: operate."
      x-required-role: operate
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Services:
                  type: array
                  description: "Names or IDs (default: all services that follow their image)"
                  items:
                    type: string
                Follow:
                  type: string
                  description: Overrides the services' label
                  enum:
                    - digest
                    - patch
                    - minor
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/CheckedService"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/deploy:
    post:
      operationId: deployStack
      tags:
        - Stacks
      summary: Deploy a stack from the specifications of all its networks, secrets, configs and services
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DeployRequestInput"
      responses:
        "200":
          description: A step for each object
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DeployResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A conflict, such as changes that no longer match `Fingerprint`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The outcome is unknown. Repeat the request with the same `RequestID`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/compose:
    post:
      operationId: deployComposeFile
      tags:
        - Stacks
      summary: Deploy a stack from the text of a Compose file
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                Compose:
                  type: string
                  description: Text of the Compose file
                Variables:
                  type: string
                  description: Variables to interpolate, such as `TAG=2`, one per line
                Prune:
                  type: boolean
                  description: Remove services that are not in the file
                RunJobs:
                  type: boolean
                  description: Run jobs without a schedule again, even if nothing changes
                RequestID:
                  type: string
                  description: An ID of your choice. A repeated request is applied only once
                User:
                  type: string
                  description: Author to record in the history
                Fingerprint:
                  type: string
                  description: "`Fingerprint` of a dry run. The request fails if it would now make different changes"
              required:
                - Compose
      responses:
        "200":
          description: A step for each object
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DeployResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A conflict, such as changes that no longer match `Fingerprint`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The outcome is unknown. Repeat the request with the same `RequestID`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    get:
      operationId: exportComposeFile
      tags:
        - Stacks
      summary: Export a stack as a Compose file
      description: "Secrets and configs are declared as `external`, without their content. Required role: view."
      x-required-role: view
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "200":
          description: The Compose file
          content:
            application/yaml: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/project:
    post:
      operationId: planProject
      tags:
        - Stacks
      summary: Find out where a project's relative bind mounts lie on the nodes
      description: "Changes nothing. Send the result as `Project` with the deployment. Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ProjectRequestInput"
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ProjectPlan"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/files:
    post:
      operationId: uploadProjectFiles
      tags:
        - Stacks
      summary: Upload a project's files
      description: "The body is a series of blobs of up to 1 MiB, each after its length as four big-endian bytes. Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: uploads
          in: query
          description: SHA-256 digests of uploads, separated by commas
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/octet-stream: {}
      responses:
        "200":
          description: The blobs that the uploads still lack
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/MissingBlobs"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/rollback:
    post:
      operationId: rollBackStack
      tags:
        - Stacks
      summary: Roll a stack back to an earlier deployment
      description: 'Send `{}`, or choose the deployment with `{"To": 3}`. Required role: operate.'
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RollbackRequestInput"
      responses:
        "200":
          description: A step for each object
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DeployResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A conflict, such as changes that no longer match `Fingerprint`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The outcome is unknown. Repeat the request with the same `RequestID`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/builders:
    get:
      operationId: listBuilders
      tags:
        - Stacks
      summary: List the nodes that build a service's image, one for each platform. The header Shoal-Builder sends a build to one of them
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: platforms
          in: query
          description: Only these, separated by commas
          schema:
            type: string
        - name: constraints
          in: query
          description: The placement constraints of the service, as a JSON array
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/Builder"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/accept:
    post:
      operationId: acceptRelease
      tags:
        - Stacks
      summary: Keep the release of a stack, and end its watch
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/stop:
    post:
      operationId: stopStack
      tags:
        - Stacks
      summary: Stop a stack
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DowntimeRequestInput"
      responses:
        "200":
          description: The change is stored. `ServiceStatus.Downtime` of each service shows its progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DowntimeResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/start:
    post:
      operationId: startStack
      tags:
        - Stacks
      summary: Start a stopped stack
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DowntimeRequestInput"
      responses:
        "200":
          description: The change is stored. `ServiceStatus.Downtime` of each service shows its progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DowntimeResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/restart:
    post:
      operationId: restartStack
      tags:
        - Stacks
      summary: Stop a stack, and start it again
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DowntimeRequestInput"
      responses:
        "200":
          description: The change is stored. `ServiceStatus.Downtime` of each service shows its progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DowntimeResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/maintenance/on:
    post:
      operationId: beginMaintenance
      tags:
        - Stacks
      summary: Turn on maintenance mode for a stack
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DowntimeRequestInput"
      responses:
        "200":
          description: The change is stored. `ServiceStatus.Downtime` of each service shows its progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DowntimeResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/maintenance/off:
    post:
      operationId: endMaintenance
      tags:
        - Stacks
      summary: Turn off maintenance mode for a stack
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DowntimeRequestInput"
      responses:
        "200":
          description: The change is stored. `ServiceStatus.Downtime` of each service shows its progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DowntimeResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/history:
    get:
      operationId: getStackHistory
      tags:
        - Stacks
      summary: List a stack's deployments
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/StackHistory"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/history/diff:
    get:
      operationId: compareDeployments
      tags:
        - Stacks
      summary: Compare two deployments, with secrets concealed
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: from
          in: query
          description: Number of the first deployment
          required: true
          schema:
            type: integer
        - name: to
          in: query
          description: "Number of the second deployment (default: the latest)"
          schema:
            type: integer
      responses:
        "200":
          description: A step for each object that differs
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/DeployResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/exec:
    get:
      operationId: execInTask
      tags:
        - Commands, files and ports of tasks
      summary: Run a command in a task
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task
          required: true
          schema:
            type: string
        - name: Connection
          in: header
          required: true
          schema:
            type: string
            enum:
              - Upgrade
        - name: Upgrade
          in: header
          required: true
          schema:
            type: string
            enum:
              - shoal-process
        - name: Shoal-Process
          in: header
          description: The process to start, as JSON in base64
          required: true
          schema:
            type: string
            contentEncoding: base64
            contentMediaType: application/json
            contentSchema:
              type: object
              properties:
                Cmd:
                  type: array
                  items:
                    type: string
                Env:
                  type: array
                  items:
                    type: string
                User:
                  type: string
                WorkingDir:
                  type: string
                AttachStdin:
                  type: boolean
                Terminal:
                  type: object
                  properties:
                    columns:
                      type: integer
                    rows:
                      type: integer
                  required:
                    - columns
                    - rows
      responses:
        "101":
          description: The connection switches to the requested protocol, which api.md describes
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/services/{id}/run:
    get:
      operationId: runOneOff
      tags:
        - Commands, files and ports of tasks
      summary: Run a one-off command in a new task
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, or `SERVICE.SLOT`
          required: true
          schema:
            type: string
        - name: Connection
          in: header
          required: true
          schema:
            type: string
            enum:
              - Upgrade
        - name: Upgrade
          in: header
          required: true
          schema:
            type: string
            enum:
              - shoal-process
        - name: X-Registry-Auth
          in: header
          description: Registry credentials, as in Docker's API
          schema:
            type: string
        - name: Shoal-Process
          in: header
          description: The process to start, as JSON in base64
          required: true
          schema:
            type: string
            contentEncoding: base64
            contentMediaType: application/json
            contentSchema:
              type: object
              properties:
                Cmd:
                  type: array
                  items:
                    type: string
                Env:
                  type: array
                  items:
                    type: string
                User:
                  type: string
                WorkingDir:
                  type: string
                AttachStdin:
                  type: boolean
                Terminal:
                  type: object
                  properties:
                    columns:
                      type: integer
                    rows:
                      type: integer
                  required:
                    - columns
                    - rows
                Entrypoint:
                  type: array
                  description: '`[""]` for none'
                  items:
                    type: string
                Image:
                  type: string
                Node:
                  type: string
                Volumes:
                  type: string
                  enum:
                    - read-only
                    - share
                    - none
      responses:
        "101":
          description: The connection switches to the requested protocol, which api.md describes
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/shell:
    get:
      operationId: openShell
      tags:
        - Commands, files and ports of tasks
      summary: Open a shell in a task over a WebSocket
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: ID of the task
          required: true
          schema:
            type: string
        - name: columns
          in: query
          description: "Terminal width (default: 80)"
          schema:
            type: integer
        - name: rows
          in: query
          description: "Terminal height (default: 24)"
          schema:
            type: integer
        - name: command
          in: query
          description: "The command and its arguments (default: the image's best shell)"
          schema:
            type: array
            items:
              type: string
        - name: Connection
          in: header
          required: true
          schema:
            type: string
            enum:
              - Upgrade
        - name: Upgrade
          in: header
          required: true
          schema:
            type: string
            enum:
              - websocket
      responses:
        "101":
          description: The connection switches to the requested protocol, which api.md describes
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/port-forward:
    get:
      operationId: forwardPorts
      tags:
        - Commands, files and ports of tasks
      summary: Forward TCP connections to a task
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task
          required: true
          schema:
            type: string
        - name: ports
          in: query
          description: Up to 64 comma-separated ports
          required: true
          schema:
            type: string
        - name: Connection
          in: header
          required: true
          schema:
            type: string
            enum:
              - Upgrade
        - name: Upgrade
          in: header
          required: true
          schema:
            type: string
            enum:
              - shoal-port-forward
      responses:
        "101":
          description: The connection switches to the requested protocol, which api.md describes
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/stat:
    get:
      operationId: statPath
      tags:
        - Commands, files and ports of tasks
      summary: Get the type and size of a path in a task, and warnings about writing to it
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task
          required: true
          schema:
            type: string
        - name: path
          in: query
          description: Absolute path in the container
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PathStat"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/archive:
    get:
      operationId: downloadArchive
      tags:
        - Commands, files and ports of tasks
      summary: Download files from a task
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task
          required: true
          schema:
            type: string
        - name: path
          in: query
          description: Absolute path in the container
          required: true
          schema:
            type: string
      responses:
        "200":
          description: A tar archive
          content:
            application/x-tar: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    put:
      operationId: uploadArchive
      tags:
        - Commands, files and ports of tasks
      summary: Extract an uncompressed tar archive into a directory of a task
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the ID of a task
          required: true
          schema:
            type: string
        - name: path
          in: query
          description: Absolute path in the container
          required: true
          schema:
            type: string
        - name: copyUIDGID
          in: query
          description: Make the container's user the owner of the files. Requires the role `admin`
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/x-tar: {}
      responses:
        "200":
          description: Success, without a body
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/http-routes:
    get:
      operationId: listHttpRoutes
      tags:
        - HTTP routes and certificates
      summary: List HTTP routes
      description: "The filter `host` matches a prefix. Required role: view."
      x-required-role: view
      parameters:
        - name: filters
          in: query
          description: "JSON as in Docker's API, such as `{\"service\":[\"web\"]}`. Filters: `host`, `service`, `source`, `stack`, `state`"
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/HttpRoute"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/http-routes/logs:
    get:
      operationId: getAccessLogs
      tags:
        - HTTP routes and certificates
      summary: Read or follow the access logs of all HTTP proxies
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: service
          in: query
          description: Name or ID of the service
          schema:
            type: string
        - name: host
          in: query
          description: Requested hostname
          schema:
            type: string
        - name: since
          in: query
          description: Unix timestamp of the start
          schema:
            type: string
        - name: until
          in: query
          description: Unix timestamp of the end
          schema:
            type: string
        - name: grep
          in: query
          description: Regular expression that lines must match
          schema:
            type: string
        - name: tail
          in: query
          description: How many of the newest matching lines of each proxy to return, or `all`
          schema:
            type: string
        - name: follow
          in: query
          description: Keep sending new lines
          schema:
            type: boolean
      responses:
        "200":
          description: Frames as in container logs. Stream 1 has a JSON line per request, 0 warnings, and 3 an error
          content:
            application/vnd.docker.multiplexed-stream: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/certificates:
    get:
      operationId: listCertificates
      tags:
        - HTTP routes and certificates
      summary: List certificates, without their keys
      description: "The filter `name` matches a prefix. Required role: view."
      x-required-role: view
      parameters:
        - name: filters
          in: query
          description: "JSON as in Docker's API, such as `{\"service\":[\"web\"]}`. Filters: `issuer`, `name`, `service`, `state`"
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/Certificate"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/certificates/import:
    post:
      operationId: importCertificate
      tags:
        - HTTP routes and certificates
      summary: Import a certificate, to be served until its renewal is due
      description: "Required role: admin."
      x-required-role: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                ChainPEM:
                  type: string
                  description: Certificate chain
                KeyPEM:
                  type: string
                  description: Private key
              required:
                - ChainPEM
                - KeyPEM
      responses:
        "200":
          description: A result for each hostname
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ImportedName"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/certificates/{name}/renew:
    post:
      operationId: renewCertificate
      tags:
        - HTTP routes and certificates
      summary: Start the renewal of a certificate immediately
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: name
          in: path
          description: Name or ID of the certificate
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success, without a body
        "400":
          description: The CA has requested a delay, or the certificate is unused or comes from a secret
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/certificate-authority:
    get:
      operationId: getPrivateCA
      tags:
        - HTTP routes and certificates
      summary: Get the root certificate of the private CA
      description: "Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PrivateRoots"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "404":
          description: No route has needed the private CA yet
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/certificate-authority/rotate:
    post:
      operationId: rotatePrivateCA
      tags:
        - HTTP routes and certificates
      summary: Start, finish or abort a rotation of the private CA
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: step
          in: query
          description: "Default: `start`"
          schema:
            type: string
            enum:
              - start
              - finish
              - abort
      responses:
        "200":
          description: Success, without a body
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/git:
    get:
      operationId: listGitSources
      tags:
        - Deployments from git
      summary: List the stacks that are deployed from git
      description: "Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/GitStatus"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/git:
    get:
      operationId: getGitSource
      tags:
        - Deployments from git
      summary: Get a stack's repository, keys, webhook and latest runs
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GitStatus"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    post:
      operationId: deployFromGit
      tags:
        - Deployments from git
      summary: Deploy the latest commit, optionally with new settings
      description: 'Send `{"Location": "URL#REF:DIRECTORY"}` the first time, and `{}` to deploy again. Required role: operate.'
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/GitRequestInput"
      responses:
        "202":
          description: The run is queued
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GitResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: removeGitSource
      tags:
        - Deployments from git
      summary: Disconnect a stack from git, and delete its keys and variables
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/git/log:
    get:
      operationId: getGitLog
      tags:
        - Deployments from git
      summary: Get the log of a run
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
        - name: run
          in: query
          description: "Number of the run (default: the latest one whose commit touched the stack)"
          schema:
            type: integer
        - name: offset
          in: query
          description: "`Offset` of the previous response, to get only what follows"
          schema:
            type: integer
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GitLogPage"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/git/pause:
    post:
      operationId: pauseGitSource
      tags:
        - Deployments from git
      summary: Stop deploying new commits
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/git/resume:
    post:
      operationId: resumeGitSource
      tags:
        - Deployments from git
      summary: Deploy new commits again
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes:
    get:
      operationId: listVolumes
      tags:
        - Volumes
      summary: List the volumes of all nodes
      description: "The filter `names` matches whole names. `Warnings` says what is unknown. Docker's `/volumes` lists only the local engine's volumes. Required role:
        view."
      x-required-role: view
      parameters:
        - name: usage
          in: query
          description: Query the nodes' engines for `Size` (otherwise -1) and `Containers`
          schema:
            type: boolean
        - name: filters
          in: query
          description: "JSON as in Docker's API, such as `{\"service\":[\"web\"]}`. Filters: `driver`, `id`, `label`, `name`, `names`, `node`, `service`, `stack`, `state`"
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}:
    get:
      operationId: getVolume
      tags:
        - Volumes
      summary: Inspect a volume
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: Name or ID of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
        - name: usage
          in: query
          description: Query the nodes' engines for `Size` (otherwise -1) and `Containers`
          schema:
            type: boolean
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeDetails"
        "400":
          description: Several nodes have a volume of that name, and `node` is not set
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: removeVolume
      tags:
        - Volumes
      summary: Move a volume to the trash, on all nodes that have one of that name
      description: "It waits up to 25 seconds for the nodes that are up. Docker's `DELETE /volumes/{name}` does the same, but only on the local node if that has the
        volume. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Remove only the volume on this node
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The volume is in use, or the trash cannot keep it
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/volumes:
    delete:
      operationId: removeStackVolumes
      tags:
        - Volumes
      summary: Move a stack's volumes and project directories to the trash
      description: "It waits up to 25 seconds for the nodes that are up. `Warnings` names those that stay, such as volumes in use. Required role: operate."
      x-required-role: operate
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/move:
    post:
      operationId: moveVolume
      tags:
        - Volumes
      summary: Start moving a volume to another node
      description: "A dry run reports the size. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Node:
                  type: string
                  description: "Target node (default: any)"
                Rate:
                  type: integer
                  description: "Bytes per second. 0: the cluster's setting; -1: no limit"
      responses:
        "200":
          description: Dry run, or the same operation is already in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "201":
          description: Started
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A different move, a promotion or a restore is in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/promote:
    post:
      operationId: promoteCopy
      tags:
        - Volumes
      summary: Replace a volume with one of its copies
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that had the volume
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Copy:
                  type: string
                  description: "ID of the copy (default: the newest standby copy of a lost volume)"
      responses:
        "200":
          description: Dry run, or the same operation is already in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "201":
          description: Started
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-moves:
    get:
      operationId: listMoves
      tags:
        - Volumes
      summary: List moves, promotions and restores
      description: "Entries are kept for a day after they finish. Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMoveList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-moves/{id}:
    get:
      operationId: getMove
      tags:
        - Volumes
      summary: Get the progress of a move, promotion or restore
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: ID of the move, promotion or restore
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-moves/{id}/cancel:
    post:
      operationId: cancelMove
      tags:
        - Volumes
      summary: Cancel a move, promotion or restore
      description: "The operation finishes as `failed`, unless it reaches `done` first. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: ID of the move, promotion or restore
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeMove"
        "400":
          description: "The data is already being installed: see `IsCancellable`"
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-copies:
    get:
      operationId: listCopies
      tags:
        - Volumes
      summary: List volume copies and their purposes
      description: "Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeCopyList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-copies/{id}:
    delete:
      operationId: discardCopy
      tags:
        - Volumes
      summary: Remove a copy that is not in use
      description: "A copy of a lost volume requires `force`. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: ID of the copy
          required: true
          schema:
            type: string
        - name: force
          in: query
          description: Remove the copy even if it may be the only data left
          schema:
            type: boolean
      responses:
        "200":
          description: Success. There is no body without warnings
          content:
            application/json:
              schema:
                type: object
                properties:
                  Warnings:
                    type: array
                    items:
                      type: string
                required:
                  - Warnings
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/nodes/{id}/drain:
    post:
      operationId: drainNode
      tags:
        - Volumes
      summary: Drain a node and start moving its volumes, in one transaction
      description: "`Kept` lists the volumes that cannot be moved. Required role: operate, whole cluster."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the node
          required: true
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Rate:
                  type: integer
                  description: "Bytes per second. 0: the cluster's setting; -1: no limit"
                Avoid:
                  type: array
                  description: Nodes that must not receive volumes
                  items:
                    type: string
                KeepData:
                  type: boolean
                  description: Move no volumes
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeDrain"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/backup:
    post:
      operationId: backUpVolume
      tags:
        - Volume backups
      summary: Start a backup of a volume
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name or ID of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`
                PasswordSecret:
                  type: string
                  description: Secret with the repository password
                CredentialsSecret:
                  type: string
                  description: Secret with the S3 or SFTP credentials
                Keep:
                  type: string
                  description: Retention policy to apply afterwards, such as `daily=7,weekly=4`
                Command:
                  type: string
                  description: Back up the output of this command instead of the files
                Files:
                  type: boolean
                  description: Back up the files, even if the labels specify a command
                Accept:
                  type: boolean
                  description: Count the backup as good even if it looks wrong
      responses:
        "200":
          description: The same backup is already in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupInfo"
        "201":
          description: Started
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-backups:
    post:
      operationId: backUpAll
      tags:
        - Volume backups
      summary: Start a backup of the cluster state and of all services that have backups
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupList"
        "400":
          description: The cluster has no backup repository, or is a rehearsal
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    get:
      operationId: listVolumeBackups
      tags:
        - Volume backups
      summary: List volume backups and their state
      description: "Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-backups/{id}:
    get:
      operationId: getVolumeBackup
      tags:
        - Volume backups
      summary: Get the state of a volume backup
      description: "Required role: view."
      x-required-role: view
      parameters:
        - name: id
          in: path
          description: ID from the list of volume backups
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-backups/{id}/cancel:
    post:
      operationId: cancelVolumeBackup
      tags:
        - Volume backups
      summary: Cancel a running backup
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: ID from the list of volume backups
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeBackupInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volume-snapshots:
    post:
      operationId: listSnapshots
      tags:
        - Volume backups
      summary: List the snapshots in a repository, oldest first
      description: "Required role: operate."
      x-required-role: operate
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`
                PasswordSecret:
                  type: string
                  description: Secret with the repository password
                CredentialsSecret:
                  type: string
                  description: Secret with the S3 or SFTP credentials
                Volume:
                  type: string
                  description: List only snapshots of this volume
                Node:
                  type: string
                  description: Node that reads the repository
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BackupSnapshotList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "429":
          description: The node is busy with other listings
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/restore:
    post:
      operationId: restoreVolume
      tags:
        - Volume backups
      summary: Start restoring a volume from a snapshot
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`
                PasswordSecret:
                  type: string
                  description: Secret with the repository password
                CredentialsSecret:
                  type: string
                  description: Secret with the S3 or SFTP credentials
                Snapshot:
                  type: string
                  description: "ID of the snapshot (default: the newest good snapshot)"
                As:
                  type: string
                  description: Restore only this volume, under this name
                Node:
                  type: string
                  description: Target node
                Replace:
                  type: boolean
                  description: Allow existing data to be replaced
      responses:
        "200":
          description: Dry run
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeRestore"
        "201":
          description: Started
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeRestore"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The restore would replace data, and `Replace` is not set
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/restore-in-place:
    post:
      operationId: restoreVolumeInPlace
      tags:
        - Volume backups
      summary: Start overwriting volumes, or one path in a volume, from a snapshot
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`
                PasswordSecret:
                  type: string
                  description: Secret with the repository password
                CredentialsSecret:
                  type: string
                  description: Secret with the S3 or SFTP credentials
                Snapshot:
                  type: string
                  description: "ID of the snapshot (default: the newest good snapshot)"
                As:
                  type: string
                  description: Must be empty
                Path:
                  type: string
                  description: "File or directory in the volume (default: all volumes of the snapshot)"
                Node:
                  type: string
                  description: Target node
                Replace:
                  type: boolean
                  description: Allow existing data to be replaced
      responses:
        "200":
          description: Dry run
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeRestore"
        "201":
          description: Started
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VolumeRestore"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The restore would replace data, and `Replace` is not set
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/snapshot-files:
    post:
      operationId: listSnapshotFiles
      tags:
        - Volume backups
      summary: List a directory of a snapshot
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name of the volume
          required: true
          schema:
            type: string
        - name: node
          in: query
          description: Node that has the volume, if several nodes have a volume of that name
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`
                PasswordSecret:
                  type: string
                  description: Secret with the repository password
                CredentialsSecret:
                  type: string
                  description: Secret with the S3 or SFTP credentials
                Snapshot:
                  type: string
                  description: "ID of the snapshot (default: the newest good snapshot)"
                Path:
                  type: string
                  description: "Directory or file in the volume (default: `/`)"
                Node:
                  type: string
                  description: Node that reads the repository
                Offset:
                  type: integer
                  description: "`NextOffset` of the previous response"
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SnapshotFileList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/backup-password-rotation:
    post:
      operationId: rotateBackupPassword
      tags:
        - Volume backups
      summary: Start or continue changing the password of backup repositories
      description: "Required role: admin."
      x-required-role: admin
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Secret:
                  type: string
                  description: "Secret with the current password (default: continue the last rotation)"
                Password:
                  type: string
                  description: The new password
                  contentEncoding: base64
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PasswordRotationInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: Another rotation is not finished
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    get:
      operationId: getBackupPasswordRotation
      tags:
        - Volume backups
      summary: Get the state of the last password rotation
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PasswordRotationInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/backup-checks:
    post:
      operationId: checkRepositories
      tags:
        - Volume backups
      summary: Check or repair backup repositories
      description: "Not available to tokens that are limited to stacks. `Repair`, `Salvage` and `Cancel` require the role `admin`. Required role: operate."
      x-required-role: operate
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: "Repository to check (default: all)"
                ReadAll:
                  type: boolean
                  description: Read all data instead of a sample
                Repair:
                  type: boolean
                  description: Drop unreadable data, and back up the volumes again
                Salvage:
                  type: boolean
                  description: Remove snapshots that could not be repaired, and keep their readable files
                Cancel:
                  type: boolean
                  description: Cancel the run that is in progress
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Runs:
                    type: array
                    items:
                      $ref: "#/components/schemas/BackupCheckInfo"
                required:
                  - Runs
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A check with other settings is in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/volumes/{id}/verify:
    post:
      operationId: testRestore
      tags:
        - Volume backups
      summary: Start a test restore
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name of a volume or service, or ID of a volume backup
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Snapshot:
                  type: string
                  description: "ID of the snapshot (default: the last good backup)"
                Command:
                  type: string
                  description: Command to run on the restored data
                Cancel:
                  type: boolean
                  description: Cancel the run that is in progress
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Runs:
                    type: array
                    items:
                      $ref: "#/components/schemas/BackupCheckInfo"
                required:
                  - Runs
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: A check with other settings is in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/backup-checks/{id}:
    get:
      operationId: getBackupCheck
      tags:
        - Volume backups
      summary: Get the state and output of a check or test restore
      description: "A run is kept until the next run has finished. Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: ID of the run
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BackupCheckInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/trash:
    get:
      operationId: listTrash
      tags:
        - Trash
      summary: List what was removed and can be restored
      description: "Required role: view."
      x-required-role: view
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashList"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: emptyTrash
      tags:
        - Trash
      summary: Delete all of the caller's entries permanently
      description: "Required role: operate."
      x-required-role: operate
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/trash/{id}/restore:
    post:
      operationId: restoreFromTrash
      tags:
        - Trash
      summary: Restore an entry; of several with one name, the newest
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name, ID or ID prefix of the entry
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/trash/{id}:
    delete:
      operationId: deleteFromTrash
      tags:
        - Trash
      summary: Delete an entry permanently; of several with one name, all
      description: "Required role: operate."
      x-required-role: operate
      parameters:
        - name: id
          in: path
          description: Name, ID or ID prefix of the entry
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TrashResult"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/settings:
    get:
      operationId: listSettings
      tags:
        - Settings
      summary: List the cluster settings, with their values and defaults
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClusterSettings"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tokens/create:
    post:
      operationId: createToken
      tags:
        - Access tokens and sessions
      summary: Create an access token
      description: "Only this response contains the token itself. Required role: admin."
      x-required-role: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AccessTokenSpecInput"
      responses:
        "201":
          description: Created
          content:
            application/json:
              schema:
                type: object
                properties:
                  ID:
                    type: string
                  Token:
                    type: string
                  Warnings:
                    type: array
                    items:
                      type: string
                required:
                  - ID
                  - Token
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The name is taken
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tokens:
    get:
      operationId: listTokens
      tags:
        - Access tokens and sessions
      summary: List access tokens
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/AccessToken"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tokens/{id}:
    get:
      operationId: getToken
      tags:
        - Access tokens and sessions
      summary: Inspect an access token
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the token
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AccessToken"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: removeToken
      tags:
        - Access tokens and sessions
      summary: Revoke an access token
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Name or ID of the token
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/session:
    get:
      operationId: getSession
      tags:
        - Access tokens and sessions
      summary: Get your own identity and role
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Session"
        "401":
          description: You are not logged in
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    post:
      operationId: logIn
      tags:
        - Access tokens and sessions
      summary: Log in to the dashboard
      description: "Sets a session cookie that is valid only for the dashboard's own page. Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                token:
                  type: string
                  description: An access token
              required:
                - token
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Session"
        "400":
          description: This address requires no login
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          description: The token is unknown or expired
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: logOut
      tags:
        - Access tokens and sessions
      summary: Log out of the dashboard
      description: "Required role: none."
      x-required-role: none
      security:
        - {}
        - token: []
        - session: []
      responses:
        "204":
          description: Success
        default:
          $ref: "#/components/responses/Error"
  /shoal/backup:
    post:
      operationId: backUpCluster
      tags:
        - Cluster backup and restore
      summary: Download an encrypted backup of the cluster state
      description: "Required role: admin."
      x-required-role: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                Passphrase:
                  type: string
                  description: Encrypts the backup
              required:
                - Passphrase
      responses:
        "200":
          description: The backup file
          content:
            application/octet-stream: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/backup/check:
    post:
      operationId: checkClusterBackup
      tags:
        - Cluster backup and restore
      summary: Read a whole backup file and count its objects
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: X-Shoal-Passphrase
          in: header
          description: Passphrase of the backup, as base64 of its UTF-8
          required: true
          schema:
            type: string
            contentEncoding: base64
      requestBody:
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Version:
                    type: string
                    description: Version of Shoal that created the backup
                  ClusterID:
                    type: string
                  CreatedAt:
                    type: string
                  Services:
                    type: integer
                  Networks:
                    type: integer
                  Secrets:
                    type: integer
                  Configs:
                    type: integer
                  Nodes:
                    type: integer
                  Warnings:
                    type: array
                    items:
                      type: string
                      description: What a restore changes, if an earlier release made the backup
                required:
                  - Version
                  - ClusterID
                  - CreatedAt
                  - Services
                  - Networks
                  - Secrets
                  - Configs
                  - Nodes
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/restore:
    post:
      operationId: restoreCluster
      tags:
        - Cluster backup and restore
      summary: Restore the cluster state from a file, with this node as the only manager
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: listenAddr
          in: query
          description: Address on which this node listens for other nodes
          schema:
            type: string
        - name: advertiseAddr
          in: query
          description: Address at which other nodes reach this node
          schema:
            type: string
        - name: dataPathAddr
          in: query
          description: Address for overlay network traffic
          schema:
            type: string
        - name: X-Shoal-Passphrase
          in: header
          description: Passphrase of the backup, as base64 of its UTF-8
          required: true
          schema:
            type: string
            contentEncoding: base64
      requestBody:
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200":
          description: ID of this node
          content:
            application/json:
              schema:
                type: string
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "503":
          description: This node is already in a cluster
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/recovery:
    post:
      operationId: recoverCluster
      tags:
        - Cluster backup and restore
      summary: Restore the cluster state and volumes from a repository
      description: "Without `Repository`, resumes the restore in progress. Required role: admin."
      x-required-role: admin
      parameters:
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                Repository:
                  type: string
                  description: restic repository
                Password:
                  type: string
                  description: Repository password
                  contentEncoding: base64
                Credentials:
                  type: string
                  description: S3 or SFTP credentials
                  contentEncoding: base64
                Passphrase:
                  type: string
                  description: Passphrase of the cluster state
                  contentEncoding: base64
                Snapshot:
                  type: string
                  description: "Snapshot of the cluster state (default: the newest)"
                Nodes:
                  type: array
                  description: Replacements for lost nodes, as `OLD=NEW` hostnames
                  items:
                    type: string
                Rehearse:
                  type: boolean
                  description: Restore as a rehearsal
                StateOnly:
                  type: boolean
                  description: Restore no volumes, and reconnect the nodes that are still running
                Image:
                  type: string
                  description: Image that contains restic
                Network:
                  type: string
                  description: "Network of the restic container: `bridge` or `host`"
                ListenAddr:
                  type: string
                  description: Address on which this node listens for other nodes
                AdvertiseAddr:
                  type: string
                  description: Address at which other nodes reach this node
                DataPathAddr:
                  type: string
                  description: Address for overlay network traffic
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RecoveryInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "404":
          description: There is no restore to resume
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    get:
      operationId: getRecovery
      tags:
        - Cluster backup and restore
      summary: Get the progress of a restore from a repository
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RecoveryInfo"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "404":
          description: The cluster was not restored from a repository
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/import:
    post:
      operationId: importSwarm
      tags:
        - Migration from Docker Swarm
      summary: Import the objects of another swarm, in one transaction
      description: "Objects refer to each other by name. The body may be up to 32 MiB. With `Passphrase`, the cluster is not changed, and you get a backup file of the
        result. Required role: admin."
      x-required-role: admin
      parameters:
        - name: dryRun
          in: query
          description: Report what would happen, and change nothing
          schema:
            type: boolean
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ImportRequestInput"
      responses:
        "200":
          description: The result for each object, or a backup file
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ImportResult"
            application/octet-stream: {}
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: Some objects exist with different content, and nothing was changed. Set `Existing` to `skip` or `overwrite`
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/import/survey:
    get:
      operationId: surveyTakeover
      tags:
        - Migration from Docker Swarm
      summary: List the standalone containers and anonymous volumes that a takeover from Docker Swarm would leave behind
      description: "Required role: admin."
      x-required-role: admin
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/TakeoverSurvey"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/takeover:
    get:
      operationId: getComposeTakeover
      tags:
        - Migration from Docker Swarm
      summary: Show a stack's latest takeover of a Compose project
      description: "A deployment with `Takeover` begins it. The response is empty if the stack has had none. Required role: admin."
      x-required-role: admin
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ComposeTakeover"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: cancelComposeTakeover
      tags:
        - Migration from Docker Swarm
      summary: Undo the takeover of a Compose project, if it is still in progress
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/stacks/{name}/takeover/mounts:
    post:
      operationId: listTakeoverMounts
      tags:
        - Migration from Docker Swarm
      summary: List the bind mounts of the Compose project that a deployment would take over
      description: "Only `Takeover` and `Services` are read. The response is the `RunningMounts` of a project request. Required role: admin."
      x-required-role: admin
      parameters:
        - name: name
          in: path
          description: Name of the stack
          required: true
          schema:
            type: string
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/DeployRequestInput"
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: "#/components/schemas/ProjectMount"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/tasks/{id}/stop:
    post:
      operationId: stopReplacedTask
      tags:
        - Migration from Docker Swarm
      summary: Drain and stop a running task without waiting for its replacement to start
      description: "A task without a replacement keeps running. Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: ID of the task
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  Stopped:
                    type: boolean
                required:
                  - Stopped
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/upgrade:
    get:
      operationId: getUpgrade
      tags:
        - Upgrades
      summary: List the roles and versions of nodes, and what blocks an upgrade run
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: run
          in: query
          description: ID of the upgrade run, chosen by the client
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/UpgradeOverview"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/upgrade/runs/{id}:
    post:
      operationId: recordUpgradeRun
      tags:
        - Upgrades
      summary: Start or renew a run of `shoal upgrade --all`, or record why it stopped
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: ID of the upgrade run, chosen by the client
          required: true
          schema:
            type: string
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/UpgradeRun"
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: Another run is in progress
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
    delete:
      operationId: finishUpgradeRun
      tags:
        - Upgrades
      summary: Finish an upgrade run
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: ID of the upgrade run, chosen by the client
          required: true
          schema:
            type: string
      responses:
        "204":
          description: Success
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        default:
          $ref: "#/components/responses/Error"
  /shoal/upgrade/nodes/{id}:
    get:
      operationId: getInstallation
      tags:
        - Upgrades
      summary: Get a node's running and installed versions, whether it accepts packages, and its last installation
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Full ID of the node
          required: true
          schema:
            type: string
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeInstallation"
        "400":
          description: The node refuses the request
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The node is installing a package
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The node is unreachable
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/upgrade/nodes/{id}/package:
    post:
      operationId: sendPackage
      tags:
        - Upgrades
      summary: Send a package of up to 1 GiB to a node, replacing the previous package
      description: "The node must keep its `--min-free-disk` free. It verifies the size and SHA-256, and trusts the other parameters. Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Full ID of the node
          required: true
          schema:
            type: string
        - name: kind
          in: query
          required: true
          schema:
            type: string
            enum:
              - deb
              - tar
        - name: architecture
          in: query
          description: Debian architecture, such as `amd64`
          required: true
          schema:
            type: string
        - name: version
          in: query
          required: true
          schema:
            type: string
        - name: build
          in: query
          required: true
          schema:
            type: string
        - name: sha256
          in: query
          description: Hexadecimal checksum
          required: true
          schema:
            type: string
        - name: size
          in: query
          description: Size in bytes
          required: true
          schema:
            type: integer
      requestBody:
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeInstallation"
        "400":
          description: The node refuses the request
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The node is installing a package
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The node is unreachable
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
  /shoal/upgrade/nodes/{id}/install:
    post:
      operationId: installPackage
      tags:
        - Upgrades
      summary: Start installing the package that a node has received
      description: "Required role: admin."
      x-required-role: admin
      parameters:
        - name: id
          in: path
          description: Full ID of the node
          required: true
          schema:
            type: string
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/InstallPackageRequestInput"
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeInstallation"
        "400":
          description: The node refuses the request
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "401":
          $ref: "#/components/responses/Unauthorized"
        "403":
          $ref: "#/components/responses/Forbidden"
        "409":
          description: The node is installing a package
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        "503":
          description: The node is unreachable
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Error"
        default:
          $ref: "#/components/responses/Error"
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: An access token from `shoal token create`
    certificate:
      type: mutualTLS
      description: A client certificate, on a TCP address with `--tlsverify`. Grants the role `admin`
    session:
      type: apiKey
      in: cookie
      name: __Host-shoal-session
      description: Valid only for the dashboard's own page
  responses:
    Unauthorized:
      description: The access token is missing, unknown or expired
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
    Forbidden:
      description: The access token lacks the required role, or is limited to other stacks
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
    Error:
      description: "An error. Status by code: `invalid-argument` 400, `unauthorized` 401, `forbidden` 403, `node-removed` 403, `not-found` 404, `not-a-manager` 503,
        `locked` 503, `no-leader` 503, `overloaded` 503, `already-in-swarm` 503, `out-of-sequence` 500, `name-conflict` 409, `conflict` 409, `in-use` 400,
        `failed-precondition` 400, `too-many-requests` 429, `not-supported` 501, `unknown-method` 503, `unavailable` 503, `internal` 500"
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
  schemas:
    AccessToken:
      type: object
      properties:
        ID:
          type: string
        Version:
          $ref: "#/components/schemas/Version"
        Spec:
          $ref: "#/components/schemas/AccessTokenSpec"
        CreatedAt:
          type: string
        UpdatedAt:
          type: string
      required:
        - ID
        - Version
        - Spec
    AccessTokenSpec:
      type: object
      properties:
        Name:
          type: string
        Role:
          type: string
          description: view | operate | admin
        Stack:
          type: string
          description: pattern of the stacks that the token is limited to, with * and ?; empty for the whole cluster
        ExpiresAt:
          type: string
          description: "RFC 3339; '': never"
        Description:
          type: string
        AllowsBuilds:
          type: boolean
          description: it may build images for its stacks; needs the role operate, and Stack
    AccessTokenSpecInput:
      type: object
      properties:
        Name:
          type: string
        Role:
          type: string
          description: view | operate | admin
        Stack:
          type: string
          description: pattern of the stacks that the token is limited to, with * and ?; empty for the whole cluster
        ExpiresAt:
          type: string
          description: "RFC 3339; '': never"
        Description:
          type: string
        AllowsBuilds:
          type: boolean
          description: it may build images for its stacks; needs the role operate, and Stack
    AppArmorOptsInput:
      type: object
      properties:
        Mode:
          type: string
    BackupCheckInfo:
      type: object
      properties:
        ID:
          type: string
        Subject:
          type: string
        State:
          type: string
          description: waiting | running | done | failed
          enum:
            - done
            - failed
            - running
            - waiting
        Message:
          type: string
          description: human-readable status
        Output:
          type: string
      required:
        - ID
        - Subject
        - State
        - Message
        - Output
    BackupRunInfo:
      type: object
      properties:
        ID:
          type: string
        State:
          type: string
          description: waiting | running | done | failed
        Message:
          type: string
          description: for people
        Error:
          type: string
          description: also set after a successful backup, if older snapshots were not removed
        StartedAt:
          type: string
        EndedAt:
          type: string
        SnapshotID:
          type: string
        Size:
          type: integer
          format: int64
        PauseMilliseconds:
          type: integer
          format: int64
        IsDump:
          type: boolean
        IsCancelled:
          type: boolean
        Suspicion:
          type: string
          description: why its snapshot looks wrong
        Expired:
          type: array
          items:
            $ref: "#/components/schemas/ExpiredSnapshot"
        ImageError:
          type: string
          description: why images of the cluster state were not saved
        Direct:
          type: array
          description: the volumes that were read while they were in use
          items:
            type: string
      required:
        - ID
        - State
        - Message
    BackupSnapshot:
      type: object
      properties:
        ID:
          type: string
        Time:
          type: string
        Series:
          type: string
        Volumes:
          type: array
          description: by name
          items:
            type: string
        Size:
          type: integer
          format: int64
        IsDump:
          type: boolean
          description: the snapshot contains the output of a command instead of the files
        Stack:
          type: string
        Histories:
          type: object
          additionalProperties:
            type: string
          description: "by volume: when its data was first created"
        Sizes:
          type: object
          additionalProperties:
            type: integer
            format: int64
          description: by volume; none for dumps, and for snapshots without size tags
        Suspicion:
          type: string
          description: why it looks wrong; '' for a good one
        DumpErrors:
          type: string
          description: the error messages that its command printed
        Images:
          type: array
          description: "of a cluster state: the names of the image snapshots that it needs; of an image: its ID"
          items:
            type: string
        Direct:
          type: array
          description: the volumes that are read while they are in use
          items:
            type: string
        Excluded:
          type: array
          description: as VOLUME/PATH; VOLUME alone stands for all of its contents
          items:
            type: string
        Path:
          type: string
          description: of a snapshot that has only what a restore in place has replaced
      required:
        - ID
        - Time
        - Series
        - Volumes
    BackupSnapshotList:
      type: object
      properties:
        Snapshots:
          type: array
          description: the oldest first
          items:
            $ref: "#/components/schemas/BackupSnapshot"
        Warnings:
          type: array
          items:
            type: string
        HostPaths:
          type: object
          additionalProperties:
            type: string
          description: of project directories, by volume name
      required:
        - Snapshots
    BindOptionsInput:
      type: object
      properties:
        Propagation:
          type: string
        NonRecursive:
          type: boolean
        CreateMountpoint:
          type: boolean
        ReadOnlyNonRecursive:
          type: boolean
        ReadOnlyForceRecursive:
          type: boolean
    Builder:
      type: object
      properties:
        NodeID:
          type: string
        Name:
          type: string
        IsLocal:
          type: boolean
          description: it is the node that has responded
        Platform:
          type: string
          description: "to build for; empty: the node's own"
      required:
        - NodeID
        - Name
        - IsLocal
        - Platform
    Certificate:
      type: object
      properties:
        ID:
          type: string
          description: "`acme/NAME`, `private/NAME` or `secret:SECRET/NAME`."
        Name:
          type: string
          description: A host name, a wildcard or an address.
        Issuer:
          type: string
          description: "`acme`, `private` or `secret`."
        Secret:
          type: string
        State:
          type: string
          description: "`pending`: being ordered. `failed`: no certificate, see `Err`. `expiring`: replacement is overdue. `unused`: needed by no route, kept until it
            expires."
          enum:
            - expired
            - expiring
            - failed
            - pending
            - unused
            - valid
        NotBefore:
          type: string
        NotAfter:
          type: string
        RenewAt:
          type: string
        Err:
          type: string
          description: Why it cannot be renewed, why the last attempt failed, or why the secret cannot be used.
        NextAttemptAt:
          type: string
        Services:
          type: array
          description: The services that need the certificate and are visible to the caller.
          items:
            type: object
            properties:
              ID:
                type: string
              Name:
                type: string
            required:
              - ID
              - Name
        Challenge:
          type: string
          description: Human-readable challenge type of an ACME certificate in use, such as `DNS-01 (cloudflare)`.
        Method:
          type: string
          description: Like `Challenge`, with the CA and resolver.
      required:
        - ID
        - Name
        - Issuer
        - Secret
        - State
        - NotBefore
        - NotAfter
        - RenewAt
        - Err
        - NextAttemptAt
        - Services
    CheckedService:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        ImageUpdate:
          type: object
          properties:
            State:
              type: string
              description: off | up-to-date | other-suffix | unchecked | check-failed | no-registry | reported | rolled-back | pull-failed | too-young | outside-window | busy
                | backing-up | backup-failed | backup-late | due
              enum:
                - backing-up
                - backup-failed
                - backup-late
                - busy
                - check-failed
                - due
                - no-registry
                - "off"
                - other-suffix
                - outside-window
                - pull-failed
                - reported
                - rolled-back
                - too-young
                - unchecked
                - up-to-date
            Message:
              type: string
            Image:
              type: string
              description: the current image, with its digest if known
            Newer:
              type: string
              description: the newer image that State refers to, with its digest
            NewerSince:
              type: string
              description: when the cluster first saw the newer image
            Until:
              type: string
              description: when State expires
            CheckedAt:
              type: string
              description: when the registry last responded
          description: Its state is `off` if the service follows no image.
      required:
        - ID
        - Name
        - ImageUpdate
    CheckoutInput:
      type: object
      properties:
        Directory:
          type: string
        Hostname:
          type: string
        Machine:
          type: string
          description: boot ID and network namespace
        Inode:
          type: string
          description: DEVICE:INODE; empty for a pipeline's checkout, which does not last
    ClusterEvent:
      type: object
      properties:
        Type:
          type: string
          enum:
            - cluster
            - config
            - network
            - node
            - receiver
            - secret
            - service
            - stack
            - token
            - volume
        Action:
          type: string
          enum:
            - copy
            - create
            - deploy
            - exec
            - image-update
            - migrate
            - move
            - outcome
            - port-forward
            - promote
            - prune
            - remove
            - restore
            - rollback
            - run
            - update
        Actor:
          type: object
          properties:
            ID:
              type: string
            Attributes:
              type: object
              additionalProperties:
                type: string
          required:
            - ID
            - Attributes
        scope:
          type: string
          enum:
            - swarm
        time:
          type: number
          description: Unix time in seconds. `timeNano` is in nanoseconds.
        timeNano:
          type: number
        stack:
          type: string
          description: The object's stack, or ''. Determines who may see the event. Absent in events of nodes, and where it was not recorded.
        changed:
          type: array
          description: "The fields that an update has changed, without their values: `TaskTemplate.ContainerSpec.Env`."
          items:
            type: string
        activityID:
          type: string
      required:
        - Type
        - Action
        - Actor
        - scope
        - time
        - timeNano
    ClusterSettings:
      type: object
      properties:
        Settings:
          type: array
          items:
            $ref: "#/components/schemas/Setting"
      required:
        - Settings
    ClusterStatus:
      type: object
      properties:
        id:
          type: string
        version:
          type: string
          description: This manager's Shoal version.
        manager:
          type: string
          description: Node id of this manager.
        managers:
          type: array
          items:
            type: object
            properties:
              id:
                type: string
              isLeader:
                type: boolean
              isReachable:
                type: boolean
            required:
              - id
              - isLeader
              - isReachable
        rootCertificateEnd:
          type: string
          description: RFC 3339
        backup:
          type: object
          properties:
            time:
              type: string
          required:
            - time
          description: This manager's scheduled backups, if it makes any; `time` is '' before the first.
      required:
        - id
        - version
        - manager
        - managers
    ClusterSummary:
      type: object
      properties:
        Nodes:
          type: number
        NodesActive:
          type: number
          description: Number of nodes that accept tasks.
        Services:
          type: number
        ServicesUp:
          type: number
        TasksRunning:
          type: number
        Stacks:
          type: number
        ServicesStopped:
          type: number
          description: Number of services of stopped stacks, if there are any. They do not count as up.
        VolumeBackups:
          type: object
          properties:
            Wanted:
              type: number
            Made:
              type: number
            OldestAt:
              type: string
          required:
            - Wanted
            - Made
            - OldestAt
          description: "Volume groups with backup settings: how many have a good backup, and when the oldest of their last good backups started."
        BackupChecks:
          type: object
          properties:
            Checked:
              type: object
              properties:
                Never:
                  type: number
                OldestAt:
                  type: string
              required:
                - Never
                - OldestAt
            Verified:
              type: object
              properties:
                Never:
                  type: number
                OldestAt:
                  type: string
              required:
                - Never
                - OldestAt
          required:
            - Checked
            - Verified
          description: "Volume groups with backup settings: how many have never passed a repository check or a test restore, and the oldest time among the others."
        Upgrade:
          type: object
          properties:
            ToVersion:
              type: string
            NodesDone:
              type: number
            Nodes:
              type: number
            Node:
              type: string
          required:
            - ToVersion
            - NodesDone
            - Nodes
            - Node
          description: Present while `shoal upgrade --all` is running. `Node` is the node being upgraded.
      required:
        - Nodes
        - NodesActive
        - Services
        - ServicesUp
        - TasksRunning
        - Stacks
    ComposeContainer:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        ServiceName:
          type: string
          description: of the service that replaces it
        Slot:
          type: integer
          format: int64
        Stage:
          type: integer
          format: int64
          description: higher stages stop first, and start last
        WasRunning:
          type: boolean
        RestartPolicy:
          type: string
        MaximumRetryCount:
          type: integer
          format: int64
        Data:
          type: array
          description: its writable volumes and host paths, as SOURCE:TARGET
          items:
            type: string
    ComposeTakeover:
      type: object
      properties:
        ID:
          type: string
          description: the stack's name
        Version:
          $ref: "#/components/schemas/Version"
        CreatedAt:
          type: string
        UpdatedAt:
          type: string
        Project:
          type: string
        NodeID:
          type: string
        NodeName:
          type: string
        Phase:
          type: string
          description: preparing | stopping | starting | done | reverting | restoring | failed
        Containers:
          type: array
          items:
            $ref: "#/components/schemas/ComposeContainer"
        ServiceIDs:
          type: array
          description: the services that it has created, and removes if it fails
          items:
            type: string
        VolumeNames:
          type: object
          additionalProperties:
            type: string
          description: the project's names of volumes, by the names that the stack would give them
        TimeoutSeconds:
          type: integer
          format: int64
          description: for each phase
        Err:
          type: string
          description: why it is undone
        Log:
          type: array
          description: the last output of the task that has failed
          items:
            type: string
        RestoreErr:
          type: string
          description: why containers did not start again
    ConfigReferenceInput:
      type: object
      properties:
        File:
          $ref: "#/components/schemas/FileTargetInput"
        Runtime:
          $ref: "#/components/schemas/RuntimeTargetInput"
        ConfigID:
          type: string
        ConfigName:
          type: string
    ConfigSpecInput:
      type: object
      properties:
        Name:
          type: string
        Labels:
          type: object
          additionalProperties:
            type: string
        Data:
          type: string
          contentEncoding: base64
        Templating:
          $ref: "#/components/schemas/DriverInput"
    ContainerSpecInput:
      type: object
      properties:
        Image:
          type: string
        Labels:
          type: object
          additionalProperties:
            type: string
        Command:
          type: array
          items:
            type: string
        Args:
          type: array
          items:
            type: string
        Hostname:
          type: string
        Env:
          type: array
          items:
            type: string
        Dir:
          type: string
        User:
          type: string
        Groups:
          type: array
          items:
            type: string
        Privileges:
          $ref: "#/components/schemas/PrivilegesInput"
        StopSignal:
          type: string
        TTY:
          type: boolean
        OpenStdin:
          type: boolean
        ReadOnly:
          type: boolean
        Mounts:
          type: array
          items:
            $ref: "#/components/schemas/MountInput"
        StopGracePeriod:
          type: integer
          format: int64
          description: "nanoseconds; absent: 10 s"
        Healthcheck:
          $ref: "#/components/schemas/HealthConfigInput"
        Hosts:
          type: array
          description: '"IP host [alias…]"'
          items:
            type: string
        DNSConfig:
          $ref: "#/components/schemas/DNSConfigInput"
        Secrets:
          type: array
          items:
            $ref: "#/components/schemas/SecretReferenceInput"
        Configs:
          type: array
          items:
            $ref: "#/components/schemas/ConfigReferenceInput"
        Isolation:
          type: string
        Init:
          type: boolean
        Sysctls:
          type: object
          additionalProperties:
            type: string
        CapabilityAdd:
          type: array
          items:
            type: string
        CapabilityDrop:
          type: array
          items:
            type: string
        Ulimits:
          type: array
          items:
            $ref: "#/components/schemas/UlimitInput"
        OomScoreAdj:
          type: integer
          format: int64
    CredentialSpecInput:
      type: object
      properties:
        Config:
          type: string
        File:
          type: string
        Registry:
          type: string
    DNSConfigInput:
      type: object
      properties:
        Nameservers:
          type: array
          items:
            type: string
        Search:
          type: array
          items:
            type: string
        Options:
          type: array
          items:
            type: string
    DeployRequestInput:
      type: object
      properties:
        RequestID:
          type: string
          description: "chosen by the client: a request that is sent again is applied once"
        User:
          type: string
          description: author to record in the history; not verified
        Networks:
          type: array
          items:
            $ref: "#/components/schemas/NetworkCreateRequestInput"
        Secrets:
          type: array
          items:
            $ref: "#/components/schemas/SecretSpecInput"
        Configs:
          type: array
          items:
            $ref: "#/components/schemas/ConfigSpecInput"
        Services:
          type: array
          description: each service must come after its dependencies
          items:
            $ref: "#/components/schemas/StackServiceInput"
        Project:
          $ref: "#/components/schemas/ProjectPlanInput"
          description: "from POST /shoal/stacks/{name}/project: replaces the sources of relative bind mounts"
        Prune:
          type: boolean
          description: remove the stack's services that are not in the request
        Kept:
          type: array
          description: names of services that Prune must not remove
          items:
            type: string
        ResolveImages:
          type: boolean
          description: image names are resolved again, even if they are unchanged
        PullsImages:
          type: boolean
          description: "with ResolveImages: unchanged services with data also get newer images"
        Fingerprint:
          type: string
          description: from a dry run; the request fails with a conflict if it would now make different changes
        Source:
          $ref: "#/components/schemas/DeploymentSourceInput"
          description: to record in the history
        Takeover:
          $ref: "#/components/schemas/TakeoverRequestInput"
          description: replace the containers of a Compose project; needs the admin role
        RunJobs:
          type: boolean
          description: jobs without a schedule run again, even if nothing changes
    DeployResult:
      type: object
      properties:
        Steps:
          type: array
          items:
            $ref: "#/components/schemas/DeployStep"
        Number:
          type: integer
          format: int64
          description: number in the stack's history; 0 if nothing changed, or the cluster keeps no history yet
        RolledBackTo:
          type: integer
          format: int64
        Takeover:
          $ref: "#/components/schemas/ComposeTakeover"
          description: the takeover that the deployment begins
        Fingerprint:
          type: string
          description: "in a dry run: identifies the changes, excluding task placement"
        Warnings:
          type: array
          description: warnings about the whole deployment, such as deployments that a rollback skips
          items:
            type: string
        IsStopped:
          type: boolean
          description: the stack is stopped, so nothing runs until it is started
      required:
        - Steps
    DeployStep:
      type: object
      properties:
        Kind:
          type: string
          description: network | secret | config | service
        Name:
          type: string
        Action:
          type: string
          description: "create | update | remove | none | replace | affect; replace: removed, and created with a new ID; affect (in a dry run): the service is unchanged,
            but its tasks start or stop because of another service"
        ID:
          type: string
        Image:
          type: string
          description: set if the service is new, or its image changes
        Changes:
          type: array
          description: the changed fields of an update; empty for a job that only runs again
          items:
            $ref: "#/components/schemas/PreviewChange"
        Warnings:
          type: array
          items:
            type: string
        IsSkippedJob:
          type: boolean
          description: the service is a job that RunJobs would have run
        IsOutdatedJob:
          type: boolean
          description: the job is skipped because it has run before, and a newer version has run since
        IsAlreadyBroken:
          type: boolean
          description: only in entries of 0.5.0
        Preview:
          $ref: "#/components/schemas/Preview"
          description: dry run of a service, without Changes and Warnings; steps are numbered for this service alone
        Added:
          type: array
          description: "in a dry run: the service's new networks, secrets and configs, such as \"secret shop_key\""
          items:
            type: string
        WaitsFor:
          type: array
          description: "in a dry run: the service's dependencies on services that the deployment creates"
          items:
            type: string
        Strategy:
          type: array
          description: "in a dry run: in which order the service's tasks are replaced, what follows a failure, and why"
          items:
            type: string
      required:
        - Kind
        - Name
        - Action
    Deployment:
      type: object
      properties:
        ID:
          type: string
        Number:
          type: integer
          format: int64
        Steps:
          type: array
          description: without Changes, which may have passwords
          items:
            $ref: "#/components/schemas/DeployStep"
        Version:
          $ref: "#/components/schemas/Version"
        CreatedAt:
          type: string
        UpdatedAt:
          type: string
        Spec:
          $ref: "#/components/schemas/DeploymentSpec"
        Author:
          $ref: "#/components/schemas/DeploymentAuthor"
          description: absent in the entry that records the stack before its first deployment
        RolledBackTo:
          type: integer
          format: int64
        Outcome:
          $ref: "#/components/schemas/DeploymentOutcome"
          description: not stored unless a leader has observed the deployment
        Source:
          $ref: "#/components/schemas/DeploymentSource"
      required:
        - ID
        - Number
        - Steps
    DeploymentAuthor:
      type: object
      properties:
        Kind:
          type: string
          description: socket | certificate | token | anonymous | automatic (an image update)
        Name:
          type: string
        User:
          type: string
          description: as sent by the client; not verified
        Message:
          type: string
        Commit:
          type: string
    DeploymentMark:
      type: object
      properties:
        Time:
          type: number
          description: Seconds since 1970.
        Kind:
          type: string
          enum:
            - create
            - image-update
            - rollback
            - update
        Image:
          type: string
          description: Without a digest.
      required:
        - Time
        - Kind
        - Image
    DeploymentOutcome:
      type: object
      properties:
        State:
          type: string
          description: pending | succeeded | failed | superseded | unknown
        Message:
          type: string
          description: the service that determined the outcome, and why
        IsRolledBack:
          type: boolean
          description: it has failed, and all its services have gone back
    DeploymentSource:
      type: object
      properties:
        Directory:
          type: string
        Repository:
          type: string
          description: a hash of the git remote and the directory's path in the repository
        Files:
          type: array
          description: relative to Directory
          items:
            type: string
        EnvFiles:
          type: array
          description: "none: .env"
          items:
            type: string
    DeploymentSourceInput:
      type: object
      properties:
        Directory:
          type: string
        Repository:
          type: string
          description: a hash of the git remote and the directory's path in the repository
        Files:
          type: array
          description: relative to Directory
          items:
            type: string
        EnvFiles:
          type: array
          description: "none: .env"
          items:
            type: string
    DeploymentSpec:
      type: object
      properties:
        Name:
          type: string
          description: STACK/NUMBER. It is unique, so of two deployments that began with the same state only one is applied
        Labels:
          type: object
          additionalProperties:
            type: string
    Diagnosis:
      type: object
      properties:
        Checks:
          type: array
          items:
            $ref: "#/components/schemas/DoctorCheck"
        Findings:
          type: array
          items:
            $ref: "#/components/schemas/DoctorFinding"
        Notes:
          type: array
          description: "findings that need no action: accepted, or about a feature that is not in use"
          items:
            $ref: "#/components/schemas/DoctorFinding"
        Machines:
          type: array
          items:
            $ref: "#/components/schemas/MachineFacts"
      required:
        - Checks
        - Findings
        - Notes
        - Machines
    DiscreteGenericResourceInput:
      type: object
      properties:
        Kind:
          type: string
        Value:
          type: integer
          format: int64
    DoctorCheck:
      type: object
      properties:
        Name:
          type: string
        State:
          type: string
          description: ok | failed | unknown | skipped
          enum:
            - failed
            - ok
            - skipped
            - unknown
        Node:
          type: string
          description: the checked node; in a check between two nodes, the receiver
        From:
          type: string
          description: the sender, in a check between two nodes
        Detail:
          type: string
      required:
        - Name
        - State
        - Node
        - From
        - Detail
    DoctorFinding:
      type: object
      properties:
        Code:
          type: string
        Severity:
          type: string
          description: error | warning | note
        Node:
          type: string
          description: where to apply the fix
        Message:
          type: string
        Cause:
          type: string
        Fix:
          type: string
        Command:
          type: string
        Traffic:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/FirewallQuery"
          description: what a firewall of the node may drop
      required:
        - Code
        - Severity
        - Node
        - Message
        - Cause
        - Fix
        - Command
        - Traffic
    DowntimeRequestInput:
      type: object
      properties:
        Page:
          type: string
          description: "HTML of the maintenance page; empty: the built-in page"
        RetryAfterSeconds:
          type: integer
          format: int64
    DowntimeResult:
      type: object
      properties:
        ServiceIDs:
          type: array
          items:
            type: string
        UpdatedServiceIDs:
          type: array
          description: those whose last update has not finished
          items:
            type: string
        Warnings:
          type: array
          items:
            type: string
      required:
        - ServiceIDs
    DriverInput:
      type: object
      properties:
        Name:
          type: string
        Options:
          type: object
          additionalProperties:
            type: string
    EndpointSpecInput:
      type: object
      properties:
        Mode:
          type: string
          description: vip | dnsrr
        Ports:
          type: array
          items:
            $ref: "#/components/schemas/PortConfigInput"
    EndpointVirtualIPInput:
      type: object
      properties:
        NetworkID:
          type: string
        Addr:
          type: string
          description: CIDR
    Error:
      type: object
      properties:
        message:
          type: string
          description: For people. The wording may change
        code:
          type: string
          description: For programs
          enum:
            - invalid-argument
            - unauthorized
            - forbidden
            - node-removed
            - not-found
            - not-a-manager
            - locked
            - no-leader
            - overloaded
            - already-in-swarm
            - out-of-sequence
            - name-conflict
            - conflict
            - in-use
            - failed-precondition
            - too-many-requests
            - not-supported
            - unknown-method
            - unavailable
            - internal
        Reasons:
          type: array
          items:
            $ref: "#/components/schemas/Reason"
      required:
        - message
        - code
    EventPage:
      type: object
      properties:
        Events:
          type: array
          items:
            $ref: "#/components/schemas/ClusterEvent"
        Warnings:
          type: array
          description: Why events may be missing.
          items:
            type: string
        Omitted:
          type: number
          description: "In the first line: how many older events `tail` leaves out."
      required:
        - Events
        - Warnings
    Excerpt:
      type: object
      properties:
        Title:
          type: string
        Lines:
          type: array
          items:
            type: string
      required:
        - Title
        - Lines
    ExpiredSnapshot:
      type: object
      properties:
        ID:
          type: string
        Time:
          type: string
        IsRemoved:
          type: boolean
      required:
        - ID
        - Time
    FileTargetInput:
      type: object
      properties:
        Name:
          type: string
        UID:
          type: string
        GID:
          type: string
        Mode:
          type: integer
          format: int64
    FirewallObstacle:
      type: object
      properties:
        Effect:
          type: string
        Rule:
          type: string
          description: the blocking rule; empty if none was found
        Command:
          type: string
      required:
        - Effect
        - Rule
        - Command
    FirewallQuery:
      type: object
      properties:
        Port:
          type: string
          description: such as 2377/tcp; or esp
        Sources:
          type: array
          items:
            type: string
      required:
        - Port
        - Sources
    GenericResourceInput:
      type: object
      properties:
        NamedResourceSpec:
          $ref: "#/components/schemas/NamedGenericResourceInput"
        DiscreteResourceSpec:
          $ref: "#/components/schemas/DiscreteGenericResourceInput"
    GitLogPage:
      type: object
      properties:
        Text:
          type: string
        Offset:
          type: integer
          format: int64
          description: for the next request
        Run:
          $ref: "#/components/schemas/GitRunStatus"
        Steps:
          type: array
          description: of its deployment
          items:
            $ref: "#/components/schemas/DeployStep"
      required:
        - Text
        - Offset
    GitRequestInput:
      type: object
      properties:
        Location:
          type: string
          description: URL#REF:DIRECTORY; required the first time
        Files:
          type: array
          description: "with Location: the Compose files"
          items:
            type: string
        Profiles:
          type: array
          description: with Location
          items:
            type: string
        IsWatched:
          type: boolean
        Prunes:
          type: boolean
          description: at first true
        Credentials:
          type: string
          description: "TOKEN, USER:TOKEN or a private SSH key; empty: none. GitLab's signing token (whsec_…) replaces only the webhook's secret"
        Variables:
          type: string
          description: "in .env format; a line `# stored env file: PATH` begins another file"
        RegistryLogins:
          type: string
          description: JSON, as `auths` in Docker's config.json
        Role:
          type: string
          description: "operate | admin: the rights of the runs; needs the admin role"
        AllowsBuilds:
          type: boolean
          description: needs the admin role
        ResetsHostKey:
          type: boolean
        Options:
          $ref: "#/components/schemas/GitRunOptionsInput"
    GitResult:
      type: object
      properties:
        Run:
          type: integer
          format: int64
          description: its number
        Warnings:
          type: array
          items:
            type: string
    GitRunOptionsInput:
      type: object
      properties:
        Builds:
          type: boolean
          description: also the images whose sources are unchanged
        RunsJobs:
          type: boolean
        AcceptsNewReading:
          type: boolean
        AcceptsDataLoss:
          type: boolean
        AcceptedLosses:
          type: string
          description: the IDs of single losses, separated by commas
    GitRunStatus:
      type: object
      properties:
        Number:
          type: integer
          format: int64
        State:
          type: string
          description: queued | running | retrying | blocked | failed | cancelled | unchanged | deployed | deploying | succeeded | superseded
        StartedAt:
          type: string
        Commit:
          type: string
        Author:
          type: string
        Subject:
          type: string
        Error:
          type: string
        Deployment:
          type: integer
          format: int64
          description: its number in the stack's history
    GitSettings:
      type: object
      properties:
        IsWatched:
          type: boolean
        Prunes:
          type: boolean
        URL:
          type: string
        Ref:
          type: string
          description: "a branch, tag or commit; empty: the default branch"
        Directory:
          type: string
          description: of the project, relative to the repository
        Files:
          type: array
          description: "relative to Directory; none: found by Compose's rules"
          items:
            type: string
        Profiles:
          type: array
          items:
            type: string
      required:
        - IsWatched
        - Prunes
    GitStatus:
      type: object
      properties:
        AllowsBuilds:
          type: boolean
        Runs:
          type: array
          description: the oldest first
          items:
            $ref: "#/components/schemas/GitRunStatus"
        Stack:
          type: string
        Settings:
          $ref: "#/components/schemas/GitSettings"
        State:
          type: string
          description: watching | manual | paused | removed | revoked
        Error:
          type: string
          description: why the repository cannot be reached
        Token:
          type: string
          description: the name of the access token whose rights the runs have
        Role:
          type: string
        DeployKey:
          type: string
          description: the public key, if the repository is read with the generated one
        HostKeys:
          type: array
          description: the fingerprints of the pinned keys
          items:
            type: string
        AgeRecipient:
          type: string
        WebhookURL:
          type: string
          description: empty if the stack is not watched, or the cluster has no HTTP route
        WebhookSecret:
          type: string
          description: only for those who may change the variables
        Variables:
          type: string
          description: only for those who may change them
        DriftedServices:
          type: array
          description: those that were changed outside git
          items:
            type: string
      required:
        - AllowsBuilds
        - Runs
    GlobalJobInput:
      type: object
      properties: {}
    GlobalServiceInput:
      type: object
      properties: {}
    HealthConfigInput:
      type: object
      properties:
        Test:
          type: array
          items:
            type: string
        Interval:
          type: integer
          format: int64
        Timeout:
          type: integer
          format: int64
        StartPeriod:
          type: integer
          format: int64
        StartInterval:
          type: integer
          format: int64
        Retries:
          type: integer
          format: int64
    HttpRoute:
      type: object
      properties:
        ID:
          type: string
        ServiceID:
          type: string
        ServiceName:
          type: string
        Stack:
          type: string
        Source:
          type: string
          description: "Whose labels it comes from: `shoal` or `traefik`."
        Hosts:
          type: array
          description: If empty, the route matches any host.
          items:
            type: string
        Match:
          type: string
          description: Other conditions that a request must meet, in human-readable form, such as `/api`.
        Schemes:
          type: array
          description: "`http`, `https`, or both."
          items:
            type: string
        Port:
          type: number
          description: The tasks' port; 0 if the proxy responds itself, the route points to URLs, or its port is unknown.
        Protocol:
          type: string
        Steps:
          type: array
          description: The kinds of the route's middlewares, in order, such as `passwords` or `forward-auth`. Never their values.
          items:
            type: string
        Issuers:
          type: array
          description: "Where its certificates come from: `acme`, `private`, `secret:NAME`."
          items:
            type: string
        State:
          type: string
          description: "`no-certificate`: one of the route's hosts has no valid certificate."
          enum:
            - no-certificate
            - refused
            - served
        Message:
          type: string
          description: Why it is not `served`.
        IsPortUnknown:
          type: boolean
          description: The port comes from an image that no node has inspected yet, or that exposes no port.
        Servers:
          type: array
          description: "Where requests go, if not to the service's own tasks: `SERVICE:PORT` or `HOST:PORT`."
          items:
            type: string
        AuthServers:
          type: array
          description: The forward authentication servers, in the format of `Servers`.
          items:
            type: string
        RedirectsToHTTPS:
          type: boolean
          description: One `redirect` in `Steps` is only the default redirect from HTTP to HTTPS.
        WaitsForPort:
          type: boolean
          description: It is ready, but gets no requests while a service publishes its port, 80 or 443.
      required:
        - ID
        - ServiceID
        - ServiceName
        - Stack
        - Source
        - Hosts
        - Match
        - Schemes
        - Port
        - Protocol
        - Steps
        - Issuers
        - State
        - Message
    ImageOptionsInput:
      type: object
      properties:
        Subpath:
          type: string
    ImportRequestInput:
      type: object
      properties:
        Networks:
          type: array
          items:
            $ref: "#/components/schemas/ImportedNetworkInput"
        Secrets:
          type: array
          items:
            $ref: "#/components/schemas/SecretSpecInput"
        Configs:
          type: array
          items:
            $ref: "#/components/schemas/ConfigSpecInput"
        Services:
          type: array
          items:
            $ref: "#/components/schemas/ImportedServiceInput"
        Nodes:
          type: array
          items:
            $ref: "#/components/schemas/ImportedNodeInput"
        Volumes:
          type: array
          items:
            $ref: "#/components/schemas/ImportedVolumeInput"
        Existing:
          type: string
          description: "what happens to objects of this cluster that differ: '' (nothing is imported) | skip | overwrite"
        Hold:
          type: boolean
          description: new services wait until their owner starts them
        Passphrase:
          type: string
          description: "not empty: the cluster is not changed, and the response is a backup of the result"
        BindMounts:
          type: array
          description: where replicas have the data of their bind mounts
          items:
            $ref: "#/components/schemas/ImportedReplicaInput"
    ImportResult:
      type: object
      properties:
        Objects:
          type: array
          items:
            $ref: "#/components/schemas/ImportedObject"
      required:
        - Objects
    ImportedName:
      type: object
      properties:
        Name:
          type: string
        NotAfter:
          type: string
        Result:
          type: string
          enum:
            - expired
            - imported
            - kept
            - staging
      required:
        - Name
        - NotAfter
        - Result
    ImportedNetworkInput:
      type: object
      properties:
        Network:
          $ref: "#/components/schemas/NetworkCreateRequestInput"
        UsedAddresses:
          type: array
          description: IP addresses (CIDR or plain) in use by the source swarm, which may run on the same engines
          items:
            type: string
    ImportedNodeInput:
      type: object
      properties:
        Hostname:
          type: string
        Labels:
          type: object
          additionalProperties:
            type: string
    ImportedObject:
      type: object
      properties:
        Kind:
          type: string
          description: network | secret | config | service | node
        Name:
          type: string
        Action:
          type: string
          description: create | update | keep (as it is here already) | skip | refuse
        Reason:
          type: string
          description: why the object was skipped or refused
      required:
        - Kind
        - Name
        - Action
    ImportedReplicaInput:
      type: object
      properties:
        ServiceName:
          type: string
        Slot:
          type: integer
          format: int64
        Hostname:
          type: string
    ImportedServiceInput:
      type: object
      properties:
        Spec:
          $ref: "#/components/schemas/ServiceSpecInput"
          description: refers to networks, secrets and configs by name, not by ID
        VirtualIPs:
          type: array
          description: NetworkID is a name. Kept where the address is free
          items:
            $ref: "#/components/schemas/EndpointVirtualIPInput"
        Ports:
          type: array
          description: the ports as published in the source swarm; allocated ports are kept
          items:
            $ref: "#/components/schemas/PortConfigInput"
        RegistryAuth:
          type: string
          description: as in the header X-Registry-Auth
        HasRun:
          type: boolean
          description: "for a swarm-cronjob service: start no tasks before its next run"
        CronjobTimezone:
          type: string
          description: time zone in which swarm-cronjob reads the schedule
    ImportedVolumeInput:
      type: object
      properties:
        Volume:
          type: string
        ServiceName:
          type: string
        Slot:
          type: integer
          format: int64
        Hostname:
          type: string
    InPlaceRestore:
      type: object
      properties:
        Path:
          type: string
          description: in each volume; "/" for all of it
        IsHalfDone:
          type: boolean
          description: an earlier attempt may have changed files
        FormerSnapshotID:
          type: string
          description: has what was there before
        Command:
          type: string
          description: repeats it, but for the choice of the snapshot
        Excluded:
          type: array
          description: "as in BackupOrder: left alone, like what the snapshot excludes"
          items:
            type: string
        IsCancelled:
          type: boolean
          description: the node gives up, unless it has begun to change files
    InstallPackageRequestInput:
      type: object
      properties:
        SHA256:
          type: string
          description: checksum of the package that the node has received
        Force:
          type: boolean
        TimeoutSeconds:
          type: integer
          format: int64
          description: "0: the default"
    KeptVolumes:
      type: object
      properties:
        Volumes:
          type: array
          items:
            type: string
        Reason:
          type: string
        HostPaths:
          type: object
          additionalProperties:
            type: string
          description: of project directories, by volume name
      required:
        - Volumes
        - Reason
    KnownNode:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        IsManager:
          type: boolean
        IsLeader:
          type: boolean
        Vote:
          type: string
          description: Unless `none`, the node counts towards the quorum.
          enum:
            - none
            - reachable
            - unreachable
        IsDown:
          type: boolean
        Version:
          type: string
          description: As last reported; '' before its first report.
        FeatureLevel:
          type: number
      required:
        - ID
        - Name
        - IsManager
        - IsLeader
        - Vote
        - IsDown
        - Version
        - FeatureLevel
    LimitInput:
      type: object
      properties:
        NanoCPUs:
          type: integer
          format: int64
        MemoryBytes:
          type: integer
          format: int64
        Pids:
          type: integer
          format: int64
    LiveUpdate:
      type: object
      properties:
        isStart:
          type: boolean
          description: Set in the first line. Discard all earlier state.
        isComplete:
          type: boolean
          description: "Everything was sent: from now on lines are changes."
        cluster:
          $ref: "#/components/schemas/ClusterStatus"
        summary:
          $ref: "#/components/schemas/ClusterSummary"
        events:
          type: array
          description: New ones, oldest first.
          items:
            $ref: "#/components/schemas/ClusterEvent"
        configs:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/StoredFileRow"
        networks:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/NetworkRow"
        nodes:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/NodeRow"
        problems:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/Problem"
        secrets:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/StoredFileRow"
        services:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/ServiceRow"
        tasks:
          type: object
          additionalProperties:
            anyOf:
              - type: "null"
              - $ref: "#/components/schemas/TaskRow"
    LoadRow:
      type: object
      properties:
        cpus:
          type: number
          description: Average number of busy CPUs.
        memory_bytes:
          type: number
          description: Memory in use, excluding reclaimable page cache.
      required:
        - cpus
        - memory_bytes
    LoadUpdate:
      type: object
      properties:
        nodes:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/LoadRow"
        tasks:
          type: object
          additionalProperties:
            $ref: "#/components/schemas/LoadRow"
      required:
        - nodes
        - tasks
    LocalStatus:
      type: object
      properties:
        HasManager:
          type: boolean
        Problems:
          type: array
          items:
            $ref: "#/components/schemas/Problem"
        Tasks:
          type: array
          description: The tasks that this node should run.
          items:
            $ref: "#/components/schemas/LocalTask"
        Peers:
          type: array
          description: The nodes that it sends traffic to; empty while it has a manager.
          items:
            $ref: "#/components/schemas/PeerStatus"
      required:
        - HasManager
        - Problems
        - Tasks
        - Peers
    LocalTask:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        State:
          type: string
          description: A task state, `restarting`, or `unknown` while the engine is down.
          enum:
            - ""
            - accepted
            - assigned
            - complete
            - failed
            - new
            - orphaned
            - pending
            - preparing
            - ready
            - rejected
            - remove
            - restarting
            - running
            - shutdown
            - starting
            - unknown
        Restarts:
          type: number
          description: How often this node has restarted the task without a manager.
        Details:
          type: string
      required:
        - ID
        - Name
        - State
        - Restarts
        - Details
    LostDataInfo:
      type: object
      properties:
        Volumes:
          type: array
          items:
            type: string
        Services:
          type: array
          items:
            type: string
        From:
          type: string
        To:
          type: string
        Snapshot:
          $ref: "#/components/schemas/BackupSnapshot"
        State:
          type: string
          description: waiting | restoring | blocked | failed | unreadable | no-backup | done
        Message:
          type: string
    LostNode:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        Replacement:
          type: string
          description: the host name of the machine that takes its place
        Constraints:
          type: array
          description: placement constraints of the services that could run on the node
          items:
            type: string
        IsReplaced:
          type: boolean
          description: the replacement has joined, and matches the constraints
    MachineFacts:
      type: object
      properties:
        Hostname:
          type: string
        Versions:
          type: object
          additionalProperties:
            type: string
          description: of Shoal, the kernel, the engine and the tools
        HasSystemd:
          type: boolean
        Unknown:
          type: object
          additionalProperties:
            type: string
          description: "by check: why it could not be completed"
        Skipped:
          type: object
          additionalProperties:
            type: string
          description: "by check: why it does not apply"
        NodeState:
          type: string
          description: inactive | pending | active | error | locked; as in `info`; empty without a daemon
          enum:
            - ""
            - active
            - error
            - inactive
            - locked
            - pending
        NodeError:
          type: string
        EngineError:
          type: string
        MissingTools:
          type: array
          items:
            type: string
        Limitations:
          type: array
          items:
            $ref: "#/components/schemas/NodeLimitation"
        DiskShortages:
          type: object
          additionalProperties:
            type: string
          description: "by directory: space | inodes | read-only"
        UnusablePorts:
          type: object
          additionalProperties:
            type: string
          description: "by port, such as 2377/tcp: the error"
        Obstacles:
          type: array
          items:
            $ref: "#/components/schemas/FirewallObstacle"
        NetworkDifferences:
          type: array
          items:
            type: string
        TrackedConnections:
          type: number
        TrackedConnectionsMax:
          type: number
      required:
        - Hostname
        - Versions
        - HasSystemd
        - Unknown
        - Skipped
        - NodeState
        - NodeError
        - EngineError
        - MissingTools
        - Limitations
        - DiskShortages
        - UnusablePorts
        - Obstacles
        - NetworkDifferences
        - TrackedConnections
        - TrackedConnectionsMax
    MissingBlobs:
      type: object
      properties:
        Lists:
          type: array
          description: digests of file lists, which may name further blobs
          items:
            type: string
        Chunks:
          type: array
          description: digests of file contents
          items:
            type: string
    MountInput:
      type: object
      properties:
        Type:
          type: string
          description: bind | volume | tmpfs | image | npipe | cluster
        Source:
          type: string
        Target:
          type: string
        ReadOnly:
          type: boolean
        Consistency:
          type: string
        BindOptions:
          $ref: "#/components/schemas/BindOptionsInput"
        VolumeOptions:
          $ref: "#/components/schemas/VolumeOptionsInput"
        TmpfsOptions:
          $ref: "#/components/schemas/TmpfsOptionsInput"
        ImageOptions:
          $ref: "#/components/schemas/ImageOptionsInput"
    NamedGenericResourceInput:
      type: object
      properties:
        Kind:
          type: string
        Value:
          type: string
    NetworkAttachmentConfigInput:
      type: object
      properties:
        Target:
          type: string
        Aliases:
          type: array
          items:
            type: string
        DriverOpts:
          type: object
          additionalProperties:
            type: string
    NetworkAttachmentSpecInput:
      type: object
      properties:
        ContainerID:
          type: string
    NetworkConfigReferenceInput:
      type: object
      properties:
        Network:
          type: string
    NetworkCreateRequestInput:
      type: object
      properties:
        Name:
          type: string
        CheckDuplicate:
          type: boolean
        Driver:
          type: string
        Scope:
          type: string
        EnableIPv4:
          type: boolean
        EnableIPv6:
          type: boolean
        IPAM:
          $ref: "#/components/schemas/NetworkIPAMInput"
        Internal:
          type: boolean
        Attachable:
          type: boolean
        Ingress:
          type: boolean
        ConfigOnly:
          type: boolean
        ConfigFrom:
          $ref: "#/components/schemas/NetworkConfigReferenceInput"
        Options:
          type: object
          additionalProperties:
            type: string
        Labels:
          type: object
          additionalProperties:
            type: string
    NetworkIPAMConfigInput:
      type: object
      properties:
        Subnet:
          type: string
        IPRange:
          type: string
        Gateway:
          type: string
        AuxiliaryAddresses:
          type: object
          additionalProperties:
            type: string
    NetworkIPAMInput:
      type: object
      properties:
        Driver:
          type: string
        Options:
          type: object
          additionalProperties:
            type: string
        Config:
          type: array
          items:
            $ref: "#/components/schemas/NetworkIPAMConfigInput"
    NetworkRow:
      type: object
      properties:
        id:
          type: string
        name:
          type: string
        subnets:
          type: array
          items:
            type: string
        stack:
          type: string
        isEncrypted:
          type: boolean
        isAttachable:
          type: boolean
        isInternal:
          type: boolean
      required:
        - id
        - name
        - subnets
    NodeDiskUsage:
      type: object
      properties:
        NodeID:
          type: string
        Node:
          type: string
        Error:
          type: string
        Images:
          type: number
          description: with their spare copies
        Containers:
          type: number
          description: the writable layers of containers
        Volumes:
          type: number
        BuildCache:
          type: number
          description: without layers that images have too
        TaskLogs:
          type: number
        Reclaimable:
          type: number
        Free:
          type: number
          description: on the file system of the engine's data directory
        Size:
          type: number
        IsEstimate:
          type: boolean
          description: Reclaimable is an estimate
        UntaggedImages:
          type: number
          description: number of untagged images, which pruning removes only on request
        Services:
          type: array
          items:
            $ref: "#/components/schemas/ServiceLogSize"
        Warnings:
          type: array
          items:
            type: string
      required:
        - NodeID
        - Node
    NodeDrain:
      type: object
      properties:
        Moves:
          type: array
          description: includes moves that were already in progress
          items:
            $ref: "#/components/schemas/VolumeMove"
        Kept:
          type: array
          description: volumes that cannot be moved; their tasks wait for the node
          items:
            $ref: "#/components/schemas/KeptVolumes"
        Preview:
          $ref: "#/components/schemas/Preview"
      required:
        - Moves
        - Kept
        - Preview
    NodeHistory:
      type: object
      properties:
        Capacity:
          type: object
          properties:
            CPUs:
              anyOf:
                - type: "null"
                - type: number
            DiskBytes:
              anyOf:
                - type: "null"
                - type: number
            MemoryBytes:
              anyOf:
                - type: "null"
                - type: number
          required:
            - CPUs
            - DiskBytes
            - MemoryBytes
          description: The node's total resources; null if unknown.
        StepSeconds:
          type: number
          description: A minute; longer in large clusters.
        Times:
          type: array
          description: The start of each step in seconds since 1970, oldest first, up to the present. Empty before the first sample.
          items:
            type: number
        Series:
          type: object
          properties:
            CPUs:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            DiskBytes:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            MemoryBytes:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
          required:
            - CPUs
            - DiskBytes
            - MemoryBytes
        Partial:
          type: object
          properties:
            CPUs:
              type: array
              items:
                type: number
            DiskBytes:
              type: array
              items:
                type: number
            MemoryBytes:
              type: array
              items:
                type: number
          required:
            - CPUs
            - DiskBytes
            - MemoryBytes
          description: Indexes of `Times` at which the value lacks a node, a task or part of the traffic.
        Warnings:
          type: array
          description: Sentences on what is not measured, and why.
          items:
            type: string
      required:
        - Capacity
        - StepSeconds
        - Times
        - Series
        - Partial
        - Warnings
    NodeInstallation:
      type: object
      properties:
        Running:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/ProgramBuild"
        Installed:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/ProgramBuild"
        Kind:
          type: string
          description: deb | tar | npm | checkout | container
        Architecture:
          type: string
          description: as Debian names it
        Accepts:
          type: boolean
          description: the node allows upgrades by managers
        HasSystemd:
          type: boolean
          description: systemd runs the daemon
        HeldSHA256:
          type: string
          description: checksum of the package that the node has received, if any
        LastInstall:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/PackageInstall"
      required:
        - Running
        - Installed
        - Kind
        - Architecture
        - Accepts
        - HasSystemd
        - HeldSHA256
        - LastInstall
    NodeLimitation:
      type: object
      properties:
        Code:
          type: string
        Reason:
          type: string
        Subjects:
          type: array
          description: the ports, networks or resources that it concerns, where the code has any
          items:
            type: string
      required:
        - Code
        - Reason
        - Subjects
    NodePruneResult:
      type: object
      properties:
        NodeID:
          type: string
        Node:
          type: string
        Error:
          type: string
        Images:
          type: array
          items:
            $ref: "#/components/schemas/PrunedImage"
        BuildCacheRecords:
          type: number
        Reclaimed:
          type: number
        IsEstimate:
          type: boolean
        UntaggedImages:
          type: number
          description: number of untagged images, which pruning removes only on request
        Warnings:
          type: array
          description: what could not be removed
          items:
            type: string
      required:
        - NodeID
        - Node
    NodeRow:
      type: object
      properties:
        id:
          type: string
        name:
          type: string
        role:
          type: string
          enum:
            - manager
            - worker
        availability:
          type: string
          description: active | pause | drain
          enum:
            - active
            - drain
            - pause
        state:
          type: string
          description: unknown | down | ready | disconnected
          enum:
            - disconnected
            - down
            - ready
            - unknown
        cpus:
          type: number
        memory_bytes:
          type: number
        diskTrouble:
          type: string
          description: Why it gets no new tasks, such as `low on disk`.
        message:
          type: string
          description: Why it is in that state.
        address:
          type: string
        engine:
          type: string
          description: The version of Docker Engine. `version` is that of Shoal.
        version:
          type: string
        platform:
          type: string
        labels:
          type: object
          additionalProperties:
            type: string
        engineLabels:
          type: object
          additionalProperties:
            type: string
          description: For constraints on `engine.labels`.
      required:
        - id
        - name
        - role
        - availability
        - state
        - cpus
        - memory_bytes
    PackageInstall:
      type: object
      properties:
        Package:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/UpgradePackage"
        State:
          type: string
          description: running | done | failed
          enum:
            - done
            - failed
            - running
        Cause:
          type: string
          description: "after a failure: the end of the installer's output"
      required:
        - Package
        - State
        - Cause
    PasswordRotationInfo:
      type: object
      properties:
        State:
          type: string
          description: waiting | running | done | failed
          enum:
            - done
            - failed
            - running
            - waiting
        Message:
          type: string
          description: for people
      required:
        - State
        - Message
    PathStat:
      type: object
      properties:
        TaskID:
          type: string
          description: Use this ID in further requests, so that all reach the same replica.
        TaskName:
          type: string
        Type:
          type: string
          enum:
            - directory
            - file
            - missing
            - symlink
        Size:
          type: number
          description: In bytes.
        LinkTarget:
          type: string
          description: "For a symbolic link: the fully resolved absolute path."
        Warnings:
          type: array
          description: What a user who writes to the path should know.
          items:
            type: string
      required:
        - TaskID
        - TaskName
        - Type
        - Size
        - LinkTarget
        - Warnings
    PeerStatus:
      type: object
      properties:
        NodeID:
          type: string
        Addr:
          type: string
        State:
          type: string
          description: "`unobserved`: the peer cannot see its own tasks. `unknown`: the peer has not reported which tasks are serving."
          enum:
            - reporting
            - unknown
            - unobserved
            - unreachable
      required:
        - NodeID
        - Addr
        - State
    PlacementInput:
      type: object
      properties:
        Constraints:
          type: array
          items:
            type: string
        Preferences:
          type: array
          items:
            $ref: "#/components/schemas/PlacementPreferenceInput"
        MaxReplicas:
          type: integer
          format: int64
        Platforms:
          type: array
          items:
            $ref: "#/components/schemas/PlatformInput"
    PlacementPreferenceInput:
      type: object
      properties:
        Spread:
          $ref: "#/components/schemas/SpreadOverInput"
    PlatformInput:
      type: object
      properties:
        Architecture:
          type: string
        OS:
          type: string
    PluginPrivilegeInput:
      type: object
      properties:
        Name:
          type: string
        Description:
          type: string
        Value:
          type: array
          items:
            type: string
    PluginSpecInput:
      type: object
      properties:
        Name:
          type: string
        Remote:
          type: string
        PluginPrivilege:
          type: array
          items:
            $ref: "#/components/schemas/PluginPrivilegeInput"
        Disabled:
          type: boolean
    PortConfigInput:
      type: object
      properties:
        Name:
          type: string
        Protocol:
          type: string
          description: tcp | udp | sctp
        TargetPort:
          type: integer
          format: int64
          description: in the container
        PublishedPort:
          type: integer
          format: int64
        PublishMode:
          type: string
          description: ingress | host
    PortRow:
      type: object
      properties:
        protocol:
          type: string
        target:
          type: number
        published:
          type: number
        isHostMode:
          type: boolean
        addresses:
          type: array
          description: The host addresses that it is limited to.
          items:
            type: string
      required:
        - protocol
        - target
        - published
        - isHostMode
    Preview:
      type: object
      properties:
        Changes:
          type: array
          description: changed fields of the object's spec
          items:
            $ref: "#/components/schemas/PreviewChange"
        Tasks:
          type: array
          items:
            $ref: "#/components/schemas/PreviewTask"
        Nodes:
          type: array
          items:
            $ref: "#/components/schemas/PreviewNode"
        Steps:
          type: integer
          format: int64
          description: number of steps that the managers would take
        Unfinished:
          type: boolean
          description: "the simulation was cut off: more steps would follow"
        Warnings:
          type: array
          items:
            type: string
        LumpedFrom:
          type: integer
          format: int64
          description: "not 0: from this step on, the steps of an update or a job are combined, as there would be too many"
      required:
        - Changes
        - Tasks
        - Nodes
        - Steps
        - Unfinished
        - Warnings
    PreviewChange:
      type: object
      properties:
        Field:
          type: string
        Before:
          type: string
        After:
          type: string
      required:
        - Field
        - Before
        - After
    PreviewNode:
      type: object
      properties:
        NodeID:
          type: string
        Node:
          type: string
        Kept:
          type: integer
          format: int64
        Stopped:
          type: integer
          format: int64
        Started:
          type: integer
          format: int64
      required:
        - NodeID
        - Node
        - Kept
        - Stopped
        - Started
    PreviewTask:
      type: object
      properties:
        Service:
          type: string
          description: name
        ServiceID:
          type: string
        Name:
          type: string
          description: web.3, or web.<node id> of a global service
        Action:
          type: string
          description: keep | start | stop | replace | wait
        FromNodeID:
          type: string
          description: where it runs now
        FromNode:
          type: string
          description: by name
        ToNodeID:
          type: string
          description: where it will run
        ToNode:
          type: string
        Order:
          type: string
          description: "of a replacement: start-first | stop-first"
        Step:
          type: integer
          format: int64
          description: the step at which it starts or stops; 0 if it is kept
        Reason:
          type: string
          description: why no node can take a waiting task, why a replacement cannot start first, or whom a task makes room for
        Reasons:
          type: array
          description: why a waiting task cannot be scheduled
          items:
            $ref: "#/components/schemas/Reason"
      required:
        - Service
        - ServiceID
        - Name
        - Action
    PrivateRoots:
      type: object
      properties:
        CertificatePEM:
          type: string
        NextCertificatePEM:
          type: string
          description: "During a rotation: the root that will replace it."
      required:
        - CertificatePEM
    PrivilegesInput:
      type: object
      properties:
        CredentialSpec:
          $ref: "#/components/schemas/CredentialSpecInput"
        SELinuxContext:
          $ref: "#/components/schemas/SELinuxContextInput"
        Seccomp:
          $ref: "#/components/schemas/SeccompOptsInput"
        AppArmor:
          $ref: "#/components/schemas/AppArmorOptsInput"
        NoNewPrivileges:
          type: boolean
    Problem:
      type: object
      properties:
        ID:
          type: string
          description: "`CODE` or `CODE:SUBJECT`: the same on every manager and for as long as the problem lasts, whatever else of it changes."
        Code:
          type: string
          description: One of the codes in problems.md
        Severity:
          type: string
          description: "`error`: something does not work now. `warning`: something will fail unless you act."
          enum:
            - error
            - warning
        Message:
          type: string
        Details:
          type: string
        Remedy:
          type: string
          description: What to do, as a sentence. `Command` has the command for it, if any.
        Command:
          type: string
        Facts:
          type: object
          additionalProperties:
            type: string
          description: Such as `service`, `serviceID`, `node`, `nodeID`, and `task` (a task whose log may show the cause). Lists are comma-separated.
        Alternatives:
          type: array
          description: Alternatives to `Remedy`, the safest first.
          items:
            type: object
            properties:
              Remedy:
                type: string
                description: What to do, as a sentence. `Command` has the command for it, if any.
              Command:
                type: string
            required:
              - Remedy
              - Command
        Excerpts:
          type: array
          description: Output of tasks, for those who may read their logs.
          items:
            $ref: "#/components/schemas/Excerpt"
        HasNoLog:
          type: boolean
          description: "The log of `Facts.task` cannot be read: its program never ran, or its node is down."
      required:
        - ID
        - Code
        - Severity
        - Message
        - Details
        - Remedy
        - Command
        - Facts
    ProgramBuild:
      type: object
      properties:
        Version:
          type: string
        Build:
          type: string
      required:
        - Version
        - Build
    ProjectContentInput:
      type: object
      properties:
        Path:
          type: string
        Upload:
          type: string
          description: file:DIGEST or directory:DIGEST
        HasNoFiles:
          type: boolean
          description: the upload is only an empty file or directory
        IsAbsent:
          type: boolean
          description: "the path is missing, or declared as data: the stack keeps its files"
        IsChosen:
          type: boolean
          description: listed in x-shoal.files
        HasData:
          type: boolean
          description: something was left out as data
        Refusal:
          type: string
          description: why it cannot be uploaded
    ProjectMount:
      type: object
      properties:
        Service:
          type: string
          description: name in the cluster
        Target:
          type: string
        Source:
          type: string
          description: "absolute. In a plan: on the nodes, or empty for a read-only upload"
        Path:
          type: string
          description: relative to the project, such as ./data; empty if the file has an absolute path
        ReadOnly:
          type: boolean
        Upload:
          type: string
          description: "in a plan: file:DIGEST or directory:DIGEST"
    ProjectMountInput:
      type: object
      properties:
        Service:
          type: string
          description: name in the cluster
        Target:
          type: string
        Source:
          type: string
          description: "absolute. In a plan: on the nodes, or empty for a read-only upload"
        Path:
          type: string
          description: relative to the project, such as ./data; empty if the file has an absolute path
        ReadOnly:
          type: boolean
        Upload:
          type: string
          description: "in a plan: file:DIGEST or directory:DIGEST"
    ProjectPlan:
      type: object
      properties:
        Scans:
          type: array
          description: Path and ReadOnly; if there are any, repeat the request with their Contents
          items:
            $ref: "#/components/schemas/ProjectMount"
        Mounts:
          type: array
          description: none if the cluster uses the client's paths
          items:
            $ref: "#/components/schemas/ProjectMount"
        Directory:
          type: string
          description: of a project that lives on a node
        Version:
          type: integer
          format: int64
          description: the deployment fails if the stack's paths have changed since
        Warnings:
          type: array
          items:
            type: string
    ProjectPlanInput:
      type: object
      properties:
        Scans:
          type: array
          description: Path and ReadOnly; if there are any, repeat the request with their Contents
          items:
            $ref: "#/components/schemas/ProjectMountInput"
        Mounts:
          type: array
          description: none if the cluster uses the client's paths
          items:
            $ref: "#/components/schemas/ProjectMountInput"
        Directory:
          type: string
          description: of a project that lives on a node
        Version:
          type: integer
          format: int64
          description: the deployment fails if the stack's paths have changed since
        Warnings:
          type: array
          items:
            type: string
    ProjectRequestInput:
      type: object
      properties:
        Checkout:
          $ref: "#/components/schemas/CheckoutInput"
        Mounts:
          type: array
          description: all bind mounts, with the client's paths as sources
          items:
            $ref: "#/components/schemas/ProjectMountInput"
        RunningMounts:
          type: array
          description: "bind mounts of containers that the stack takes over: Service, Target and Source"
          items:
            $ref: "#/components/schemas/ProjectMountInput"
        DataPaths:
          type: array
          description: x-shoal.data
          items:
            type: string
        Contents:
          type: array
          description: one for each of ProjectPlan.Scans
          items:
            $ref: "#/components/schemas/ProjectContentInput"
    PrunedImage:
      type: object
      properties:
        ID:
          type: string
        Names:
          type: array
          items:
            type: string
      required:
        - ID
        - Names
    Reason:
      type: object
      properties:
        Code:
          type: string
          description: one of the codes in docs/reference/reasons.md
        Facts:
          type: object
          additionalProperties:
            type: string
          description: details by name; lists are comma-separated
        NodeIDs:
          type: array
          description: the first few nodes that the reason applies to
          items:
            type: string
        NodeCount:
          type: integer
          format: int64
          description: total number of nodes that the reason applies to
    ReceiverInfo:
      type: object
      properties:
        ID:
          type: string
        CreatedAt:
          type: string
        Name:
          type: string
        Format:
          type: string
        Server:
          type: string
          description: scheme, host and port of the address
        HasToken:
          type: boolean
        RootsPEM:
          type: string
        Severity:
          type: string
        Interval:
          type: number
        State:
          type: string
          description: "new | sending | ok | failing; new: it was sent nothing yet"
          enum:
            - failing
            - new
            - ok
            - sending
        DeliveredAt:
          type: string
          description: time of the last delivery; for a heartbeat, of the first delivery since a failure
        FailingSince:
          type: string
        Err:
          type: string
          description: error of the last attempt
        OpenProblems:
          type: number
          description: problems that the receiver was notified of, or is about to be
        IncludesLogs:
          type: boolean
        IncludesDeployments:
          type: boolean
        IncludesImageUpdates:
          type: boolean
      required:
        - ID
        - CreatedAt
        - Name
        - Format
        - Server
        - HasToken
        - RootsPEM
        - Severity
        - Interval
        - State
        - DeliveredAt
        - FailingSince
        - Err
        - OpenProblems
        - IncludesLogs
        - IncludesDeployments
        - IncludesImageUpdates
    ReceiverResult:
      type: object
      properties:
        Receiver:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/ReceiverInfo"
        SigningKey:
          type: string
          description: only if this request has generated it
        Warnings:
          type: array
          items:
            type: string
        Request:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/ShownRequest"
          description: "in a dry run: the HTTP request of a test message"
        Problems:
          type: array
          description: "in a dry run: the current problems that this receiver would get"
          items:
            type: string
      required:
        - Receiver
        - SigningKey
        - Warnings
        - Request
        - Problems
    ReceiverSettingsInput:
      type: object
      properties:
        Name:
          type: string
        Format:
          type: string
          description: webhook | slack | ntfy | heartbeat
        URL:
          type: string
        SigningKey:
          type: string
          description: key that signs webhooks; if empty, a new key is generated
        Token:
          type: string
          description: sent as a bearer token
        Severity:
          type: string
          description: "minimum severity to send: warning | error"
        Interval:
          type: integer
          format: int64
          description: time between heartbeats, in nanoseconds
        RootsPEM:
          type: string
          description: trusted instead of the public roots
        IncludesLogs:
          type: boolean
          description: send log lines and health check output; the default for a new receiver
        IncludesDeployments:
          type: boolean
          description: send the outcomes of stack deployments and rollbacks
        IncludesImageUpdates:
          type: boolean
          description: send the outcomes of automatic image updates
    ReceiverTestResult:
      type: object
      properties:
        Err:
          type: string
          description: empty if the receiver accepted the message
        SentBy:
          type: string
          description: the leader's host name
        Request:
          anyOf:
            - type: "null"
            - $ref: "#/components/schemas/ShownRequest"
          description: "in a dry run: the HTTP request that would be sent"
      required:
        - Err
        - SentBy
        - Request
    RecoveryInfo:
      type: object
      properties:
        Nodes:
          type: array
          items:
            $ref: "#/components/schemas/LostNode"
        Data:
          type: array
          items:
            $ref: "#/components/schemas/LostDataInfo"
        Warnings:
          type: array
          items:
            type: string
        State:
          $ref: "#/components/schemas/BackupSnapshot"
        IsStarted:
          type: boolean
        IsActive:
          type: boolean
          description: the restore is in progress, or is waiting for a named replacement machine
        Remaining:
          type: array
          description: remaining manual steps
          items:
            type: string
        Images:
          type: array
          items:
            $ref: "#/components/schemas/SavedImage"
      required:
        - Nodes
        - Data
        - Warnings
    ReleaseProgress:
      type: object
      properties:
        IsStable:
          type: boolean
          description: All tasks have run for the monitoring period.
        IsWatched:
          type: boolean
          description: The leader still acts on a failure of the service.
        Outcome:
          type: array
          description: "Sentences for a command that fails: which versions run, and what is left to the owner."
          items:
            type: string
        Phase:
          type: string
          description: Absent if no release decides the outcome.
          enum:
            - comparing
            - failed
            - reverting
            - rolled-back
            - rolling
            - succeeded
            - superseded
            - watching
        Deployment:
          type: number
          description: Its number in the stack's history.
        Cause:
          type: string
          description: Why the release looks bad.
        Message:
          type: string
          description: The same, with what has come of it.
        IsAtFault:
          type: boolean
          description: "If the service is at fault: the task whose log has details."
        FailedTask:
          type: object
          properties:
            ID:
              type: string
            Slot:
              type: string
          required:
            - ID
            - Slot
      required:
        - IsStable
        - IsWatched
        - Outcome
    ReplicaCount:
      type: object
      properties:
        at:
          type: number
          description: Milliseconds since 1970.
        low:
          type: number
          description: The lowest number of running replicas in this period.
        running:
          type: number
          description: Running replicas at the end of this period.
        desired:
          type: number
          description: Desired replicas; not set for a global service.
      required:
        - at
        - low
        - running
    ReplicaCounts:
      type: object
      properties:
        since:
          type: number
        counts:
          type: array
          items:
            $ref: "#/components/schemas/ReplicaCount"
      required:
        - since
        - counts
    ReplicatedJobInput:
      type: object
      properties:
        MaxConcurrent:
          type: integer
          format: int64
        TotalCompletions:
          type: integer
          format: int64
    ReplicatedServiceInput:
      type: object
      properties:
        Replicas:
          type: integer
          format: int64
    ResourceObjectInput:
      type: object
      properties:
        NanoCPUs:
          type: integer
          format: int64
        MemoryBytes:
          type: integer
          format: int64
        GenericResources:
          type: array
          items:
            $ref: "#/components/schemas/GenericResourceInput"
    ResourceRequirementsInput:
      type: object
      properties:
        Limits:
          $ref: "#/components/schemas/LimitInput"
        Reservations:
          $ref: "#/components/schemas/ResourceObjectInput"
        SwapBytes:
          type: integer
          format: int64
          description: "in addition to the memory limit; -1: unlimited. Absent: as much as that limit"
        MemorySwappiness:
          type: integer
          format: int64
          description: "0 to 100; -1 or absent: the kernel's"
    RestartPolicyInput:
      type: object
      properties:
        Condition:
          type: string
          description: none | on-failure | any
        Delay:
          type: integer
          format: int64
        MaxAttempts:
          type: integer
          format: int64
        Window:
          type: integer
          format: int64
    RollbackRequestInput:
      type: object
      properties:
        RequestID:
          type: string
        User:
          type: string
        To:
          type: integer
          format: int64
          description: number of a deployment; 0 selects the last one that differs from the latest, subject to shoal.rollback.target
        Fingerprint:
          type: string
          description: from a dry run; the request fails with a conflict if it would now make different changes
        WithoutPreview:
          type: boolean
          description: a dry run does not work out what happens to tasks
        RunJobs:
          type: boolean
          description: jobs without a schedule run again, and the services that depend on them wait
    Rollout:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        Mode:
          type: string
          enum:
            - global
            - global-job
            - replicated
            - replicated-job
        Ready:
          type: number
          description: Running tasks of the current spec; for a job, completed tasks.
        Desired:
          type: number
          description: Desired tasks. For a global service or job, 0 until its tasks are created, all together.
        Tasks:
          type: array
          description: The present task of each slot or node, unless there are many.
          items:
            type: object
            properties:
              Slot:
                type: string
              State:
                type: string
                enum:
                  - ""
                  - accepted
                  - assigned
                  - complete
                  - failed
                  - new
                  - orphaned
                  - pending
                  - preparing
                  - ready
                  - rejected
                  - remove
                  - running
                  - shutdown
                  - starting
              Err:
                type: string
              IsEnding:
                type: boolean
            required:
              - Slot
              - State
              - Err
              - IsEnding
        IsPlanned:
          type: boolean
          description: Whether it has tasks of the present spec, or needs none.
        IsReached:
          type: boolean
        MonitorMilliseconds:
          type: number
          description: How long the service must stay converged to count as stable.
        Failures:
          type: array
          description: The last failure of each slot that has had one. The cluster may no longer have the task.
          items:
            type: object
            properties:
              Slot:
                type: string
              At:
                type: string
              TaskID:
                type: string
              Err:
                type: string
            required:
              - Slot
              - At
        Outdated:
          type: number
          description: Tasks of an earlier spec that still serve.
        Active:
          type: object
          properties:
            Count:
              type: number
            Limit:
              type: number
          required:
            - Count
            - Limit
          description: "For a replicated job: tasks in progress, and their limit."
        Update:
          type: object
          properties:
            State:
              type: string
              enum:
                - completed
                - paused
                - rollback_completed
                - rollback_paused
                - rollback_started
                - updating
            Message:
              type: string
        Waiting:
          type: object
          properties:
            For:
              type: string
              enum:
                - node
                - other
                - own-node
            Message:
              type: string
          required:
            - For
            - Message
          description: "What a task is waiting for: any `node`, its own node in a global job (`own-node`), or something in progress (`other`)."
        FinalFailure:
          type: object
          properties:
            Message:
              type: string
            Task:
              type: object
              properties:
                ID:
                  type: string
                Slot:
                  type: string
              required:
                - ID
                - Slot
          required:
            - Message
          description: Why the service will never converge, and the task whose log has details.
        Problems:
          type: array
          description: Why its tasks or its update do not work, as in the cluster's status.
          items:
            $ref: "#/components/schemas/Problem"
        Warning:
          type: string
          description: Normal while tasks start, but worth showing if it is still so when a command ends.
        Note:
          type: object
          properties:
            Message:
              type: string
            Subject:
              type: string
            AwaitsUser:
              type: boolean
          required:
            - Message
          description: "Status to show instead of the task counts. `AwaitsUser`: the rollout does not continue automatically."
        Runs:
          type: array
          description: The runs of a scheduled service, oldest first.
          items:
            type: object
            properties:
              PlannedAt:
                type: string
                description: empty if the run was started manually
              StartedAt:
                type: string
                description: empty if the run was skipped or missed
              EndedAt:
                type: string
              State:
                type: string
                description: running | complete | failed | replaced | skipped | missed
                enum:
                  - complete
                  - failed
                  - missed
                  - replaced
                  - running
                  - skipped
              Message:
                type: string
              Iteration:
                type: number
                description: "JobIteration of its tasks; 0: the service is no job, and its tasks are those created since StartedAt"
              Completions:
                type: number
                description: "of a replicated job: how many tasks have to complete, whatever later updates say"
              Reasons:
                type: array
                items:
                  type: object
                  properties:
                    Code:
                      type: string
                      description: one of the codes in docs/reference/reasons.md
                    Facts:
                      type: object
                      additionalProperties:
                        type: string
                      description: details by name; lists are comma-separated
                    NodeIDs:
                      type: array
                      description: the first few nodes that the reason applies to
                      items:
                        type: string
                    NodeCount:
                      type: number
                      description: total number of nodes that the reason applies to
        Release:
          $ref: "#/components/schemas/ReleaseProgress"
          description: "Present for a project's service, and for all services of a stack: a command that leaves the service unfinished has then failed."
      required:
        - ID
        - Name
        - Mode
        - Ready
        - Desired
        - Tasks
        - IsPlanned
        - IsReached
        - MonitorMilliseconds
        - Failures
    RuntimeTargetInput:
      type: object
      properties: {}
    SELinuxContextInput:
      type: object
      properties:
        Disable:
          type: boolean
        User:
          type: string
        Role:
          type: string
        Type:
          type: string
        Level:
          type: string
    SavedImage:
      type: object
      properties:
        Reference:
          type: string
          description: the name, with a key or an ID unless it is only mounted
        Snapshot:
          $ref: "#/components/schemas/BackupSnapshot"
        Error:
          type: string
          description: "only in the response to a start or resume: why it could not be loaded"
        IsPinned:
          type: boolean
          description: Reference has a key
    SeccompOptsInput:
      type: object
      properties:
        Mode:
          type: string
        Profile:
          type: string
          contentEncoding: base64
    SecretReferenceInput:
      type: object
      properties:
        File:
          $ref: "#/components/schemas/FileTargetInput"
        SecretID:
          type: string
        SecretName:
          type: string
    SecretSpecInput:
      type: object
      properties:
        Name:
          type: string
        Labels:
          type: object
          additionalProperties:
            type: string
        Data:
          type: string
          contentEncoding: base64
        Driver:
          $ref: "#/components/schemas/DriverInput"
        Templating:
          $ref: "#/components/schemas/DriverInput"
    ServiceHealth:
      type: object
      properties:
        Shortages:
          type: array
          items:
            $ref: "#/components/schemas/Shortage"
        ID:
          type: string
        Name:
          type: string
        State:
          type: string
          description: "Up: `running`, `complete`, `stopped`, and what features add, such as `idle`. Not up: `starting`, `waiting`, `failing`, `failed`."
        IsUp:
          type: boolean
        Ready:
          type: number
          description: Replicas that are running or have completed; for a job, only completed tasks.
        Desired:
          type: number
        Message:
          type: string
          description: Why it is up without tasks, or not up with all of them.
        NextStart:
          type: string
          description: "RFC 3339: when it next starts tasks by itself."
        Update:
          $ref: "#/components/schemas/UpdateReport"
        IsStopped:
          type: boolean
          description: Its stack is stopped.
      required:
        - Shortages
        - ID
        - Name
        - State
        - IsUp
        - Ready
        - Desired
    ServiceHistory:
      type: object
      properties:
        Deployments:
          type: array
          description: Changes that replace its tasks, oldest first. One may lie before the first of `Times`, or after the last.
          items:
            $ref: "#/components/schemas/DeploymentMark"
        StepSeconds:
          type: number
          description: A minute; longer in large clusters.
        Times:
          type: array
          description: The start of each step in seconds since 1970, oldest first, up to the present. Empty before the first sample.
          items:
            type: number
        Series:
          type: object
          properties:
            CPUs:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            ErrorsPerSecond:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            LatencySeconds:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            MemoryBytes:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
            RequestsPerSecond:
              type: array
              items:
                anyOf:
                  - type: "null"
                  - type: number
          required:
            - CPUs
            - ErrorsPerSecond
            - LatencySeconds
            - MemoryBytes
            - RequestsPerSecond
        Partial:
          type: object
          properties:
            CPUs:
              type: array
              items:
                type: number
            ErrorsPerSecond:
              type: array
              items:
                type: number
            LatencySeconds:
              type: array
              items:
                type: number
            MemoryBytes:
              type: array
              items:
                type: number
            RequestsPerSecond:
              type: array
              items:
                type: number
          required:
            - CPUs
            - ErrorsPerSecond
            - LatencySeconds
            - MemoryBytes
            - RequestsPerSecond
          description: Indexes of `Times` at which the value lacks a node, a task or part of the traffic.
        Warnings:
          type: array
          description: Sentences on what is not measured, and why.
          items:
            type: string
      required:
        - Deployments
        - StepSeconds
        - Times
        - Series
        - Partial
        - Warnings
    ServiceLogSize:
      type: object
      properties:
        Name:
          type: string
        TaskLogs:
          type: number
      required:
        - Name
        - TaskLogs
    ServiceModeInput:
      type: object
      properties:
        Replicated:
          $ref: "#/components/schemas/ReplicatedServiceInput"
        Global:
          $ref: "#/components/schemas/GlobalServiceInput"
        ReplicatedJob:
          $ref: "#/components/schemas/ReplicatedJobInput"
        GlobalJob:
          $ref: "#/components/schemas/GlobalJobInput"
    ServiceRow:
      type: object
      properties:
        id:
          type: string
        version:
          type: number
          description: The `Version.Index` to send with an update.
        name:
          type: string
        image:
          type: string
        mode:
          type: string
          enum:
            - global
            - global-job
            - replicated
            - replicated-job
        health:
          $ref: "#/components/schemas/ServiceHealth"
        updatedAt:
          type: string
        stack:
          type: string
        replicas:
          type: number
          description: Desired tasks; for a job, total completions. Not set for a global service.
        ports:
          type: array
          items:
            $ref: "#/components/schemas/PortRow"
        startsFirst:
          type: boolean
          description: Its latest release does so although the spec does not ask for it.
        rollsBack:
          type: boolean
        networks:
          type: array
          description: Ids.
          items:
            type: string
        secrets:
          type: array
          items:
            type: string
        configs:
          type: array
          items:
            type: string
        canaries:
          type: object
          properties:
            state:
              type: string
              enum:
                - cancelled
                - failed
                - observing
                - passed
                - promoted
                - starting
            tasks:
              type: array
              items:
                type: string
          required:
            - state
            - tasks
          description: Present while the update is waiting for canaries.
        lastChange:
          $ref: "#/components/schemas/UserChange"
          description: The last change by a user, if one is recorded.
      required:
        - id
        - version
        - name
        - image
        - mode
        - health
        - updatedAt
    ServiceSpecInput:
      type: object
      properties:
        Name:
          type: string
        Labels:
          type: object
          additionalProperties:
            type: string
        TaskTemplate:
          $ref: "#/components/schemas/TaskSpecInput"
        Mode:
          $ref: "#/components/schemas/ServiceModeInput"
        UpdateConfig:
          $ref: "#/components/schemas/UpdateConfigInput"
        RollbackConfig:
          $ref: "#/components/schemas/UpdateConfigInput"
        Networks:
          type: array
          items:
            $ref: "#/components/schemas/NetworkAttachmentConfigInput"
        EndpointSpec:
          $ref: "#/components/schemas/EndpointSpecInput"
    ServiceState:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        State:
          type: string
          description: "Up: `running`, `complete`, `stopped`, and what features add, such as `idle`. Not up: `starting`, `waiting`, `failing`, `failed`."
        IsUp:
          type: boolean
        Ready:
          type: number
          description: Replicas that are running or have completed; for a job, only completed tasks.
        Desired:
          type: number
        IsStopped:
          type: boolean
          description: Its stack is stopped.
      required:
        - ID
        - Name
        - State
        - IsUp
        - Ready
        - Desired
    Session:
      type: object
      properties:
        kind:
          type: string
          description: "How the caller was authenticated: `anonymous` on a TCP address without authentication, and before a login."
          enum:
            - anonymous
            - certificate
            - socket
            - token
        name:
          type: string
          description: The token's name, the certificate's common name, or the address of an anonymous client; '' on the Unix socket.
        stack:
          type: string
          description: The stacks that the caller is limited to, as a pattern; '' for the whole cluster.
        expires:
          type: string
          description: RFC 3339; '' if the caller's access does not expire.
        role:
          type: string
          description: If absent, the caller may do only what requires no role.
          enum:
            - admin
            - operate
            - view
      required:
        - kind
        - name
        - stack
        - expires
    Setting:
      type: object
      properties:
        Name:
          type: string
          description: Also the name of its flag of `swarm update`.
        Value:
          type: string
        Source:
          type: string
          enum:
            - default
            - flag
        Default:
          type: string
        Effect:
          type: string
      required:
        - Name
        - Value
        - Source
        - Default
        - Effect
    Shortage:
      type: object
      properties:
        State:
          type: string
          description: The resulting state of the service.
          enum:
            - failing
            - starting
            - waiting
        Tasks:
          type: string
          description: The affected tasks, such as `web.2, web.3`.
        Message:
          type: string
          description: A phrase that fits one or several tasks, such as `failed with exit code 1`.
        Remedy:
          type: string
        TaskID:
          type: string
          description: A task that failed, and whose log may say why.
        Excerpts:
          type: array
          items:
            $ref: "#/components/schemas/Excerpt"
      required:
        - State
        - Tasks
        - Message
        - Remedy
    ShownRequest:
      type: object
      properties:
        Method:
          type: string
        URL:
          type: string
        Headers:
          type: object
          additionalProperties:
            type: string
        Body:
          type: string
      required:
        - Method
        - URL
        - Headers
        - Body
    SnapshotFile:
      type: object
      properties:
        Path:
          type: string
          description: in its volume
        Mode:
          type: string
          description: such as drwxr-xr-x
        Size:
          type: integer
          format: int64
        ModifiedAt:
          type: string
      required:
        - Path
        - Mode
    SnapshotFileList:
      type: object
      properties:
        Snapshot:
          $ref: "#/components/schemas/BackupSnapshot"
        Files:
          type: array
          items:
            $ref: "#/components/schemas/SnapshotFile"
        NextOffset:
          type: integer
          format: int64
          description: if there may be more
      required:
        - Snapshot
        - Files
    SpreadOverInput:
      type: object
      properties:
        SpreadDescriptor:
          type: string
    StackHistory:
      type: object
      properties:
        Deployments:
          type: array
          description: the oldest first
          items:
            $ref: "#/components/schemas/Deployment"
        ChangedServices:
          type: array
          description: services changed directly since the last deployment that was not rolled back, other than by scaling
          items:
            type: string
      required:
        - Deployments
        - ChangedServices
    StackServiceInput:
      type: object
      properties:
        Spec:
          $ref: "#/components/schemas/ServiceSpecInput"
          description: networks, secrets and configs may have their names in place of IDs
        RegistryAuth:
          type: string
          description: "as the header X-Registry-Auth; empty: the stored credentials are kept"
        IsImageLocal:
          type: boolean
          description: the image was built or loaded on a node, so the name's previous digest is ignored
    StandaloneContainer:
      type: object
      properties:
        Name:
          type: string
        Hostname:
          type: string
        Network:
          type: string
        IsOnShoal:
          type: boolean
          description: whether the network is this cluster's, and not the Docker Swarm's
    StartingReplica:
      type: object
      properties:
        Name:
          type: string
          description: such as db.1
        Message:
          type: string
          description: its state, or what it waits for
        HasFailed:
          type: boolean
          description: a task of the replica has failed since the move
      required:
        - Name
        - Message
    StatusReport:
      type: object
      properties:
        Summary:
          $ref: "#/components/schemas/ClusterSummary"
        Problems:
          type: array
          description: Errors first.
          items:
            $ref: "#/components/schemas/Problem"
        Services:
          type: array
          items:
            $ref: "#/components/schemas/ServiceState"
        Notices:
          type: array
          description: Why tasks are still starting. That may be normal, so it needs no attention yet.
          items:
            $ref: "#/components/schemas/Problem"
        SinglePointsOfFailure:
          type: array
          description: Only on request.
          items:
            $ref: "#/components/schemas/Problem"
      required:
        - Summary
        - Problems
        - Services
    StoredFileRow:
      type: object
      properties:
        id:
          type: string
        name:
          type: string
        createdAt:
          type: string
        stack:
          type: string
      required:
        - id
        - name
        - createdAt
    SwarmTaskVolume:
      type: object
      properties:
        Name:
          type: string
        Hostname:
          type: string
        ServiceName:
          type: string
        Target:
          type: string
    TakeoverRequestInput:
      type: object
      properties:
        Projects:
          type: array
          description: the first of these names that exists is taken over
          items:
            type: string
        TimeoutSeconds:
          type: integer
          format: int64
          description: "for each phase; 0: ten minutes"
    TakeoverSurvey:
      type: object
      properties:
        Containers:
          type: array
          items:
            $ref: "#/components/schemas/StandaloneContainer"
        AnonymousVolumes:
          type: array
          items:
            $ref: "#/components/schemas/SwarmTaskVolume"
        Errors:
          type: array
          description: for each ready node whose engine did not respond
          items:
            type: string
        StopsForData:
          type: boolean
          description: always true
        StopsForContainers:
          type: boolean
          description: always true
    TaskMount:
      type: object
      properties:
        TaskID:
          type: string
        Target:
          type: string
        ReadOnly:
          type: boolean
    TaskRow:
      type: object
      properties:
        id:
          type: string
        service:
          type: string
          description: Id; '' for a container of `docker run` on an overlay network.
        state:
          type: string
          enum:
            - accepted
            - assigned
            - complete
            - failed
            - new
            - orphaned
            - pending
            - preparing
            - ready
            - rejected
            - remove
            - running
            - shutdown
            - starting
        desired:
          type: string
        since:
          type: string
          description: "RFC 3339: when the state last changed."
        oneOffOf:
          type: string
          description: "For a task of `shoal run`: the service's name. The task is not a replica, so `service` is ''."
        slot:
          type: number
          description: 0 in a service with one task on each node.
        node:
          type: string
          description: Id; not set while no node has the task.
        image:
          type: string
        error:
          type: string
        exitCode:
          type: number
        isMoved:
          type: boolean
          description: It leaves its node, or has left it, for one with fewer tasks.
        preemptedBy:
          type: string
          description: The service with a higher priority that it made room for.
      required:
        - id
        - service
        - state
        - desired
        - since
    TaskSpecInput:
      type: object
      properties:
        PluginSpec:
          $ref: "#/components/schemas/PluginSpecInput"
        ContainerSpec:
          $ref: "#/components/schemas/ContainerSpecInput"
        NetworkAttachmentSpec:
          $ref: "#/components/schemas/NetworkAttachmentSpecInput"
        Resources:
          $ref: "#/components/schemas/ResourceRequirementsInput"
        RestartPolicy:
          $ref: "#/components/schemas/RestartPolicyInput"
        Placement:
          $ref: "#/components/schemas/PlacementInput"
        Networks:
          type: array
          items:
            $ref: "#/components/schemas/NetworkAttachmentConfigInput"
        LogDriver:
          $ref: "#/components/schemas/DriverInput"
        ForceUpdate:
          type: integer
          format: int64
        Runtime:
          type: string
    TmpfsOptionsInput:
      type: object
      properties:
        SizeBytes:
          type: integer
          format: int64
        Mode:
          type: integer
          format: int64
    TopRow:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        Partial:
          type: array
          description: The figures that lack a node, a task or part of the traffic.
          items:
            type: string
            enum:
              - CPUs
              - DiskBytes
              - ErrorsPerSecond
              - LatencySeconds
              - MemoryBytes
              - RequestsPerSecond
              - Restarts
        Node:
          type: string
          description: The node, if the row is a task.
        State:
          type: string
          description: The state, if the row is a task or node.
        Tasks:
          type: number
          description: Running tasks, if the row is a service or node.
        Capacity:
          type: object
          properties:
            CPUs:
              anyOf:
                - type: "null"
                - type: number
            DiskBytes:
              anyOf:
                - type: "null"
                - type: number
            ErrorsPerSecond:
              anyOf:
                - type: "null"
                - type: number
            LatencySeconds:
              anyOf:
                - type: "null"
                - type: number
            MemoryBytes:
              anyOf:
                - type: "null"
                - type: number
            RequestsPerSecond:
              anyOf:
                - type: "null"
                - type: number
            Restarts:
              anyOf:
                - type: "null"
                - type: number
          description: A node's total resources, or a task's limits.
        CPUs:
          anyOf:
            - type: "null"
            - type: number
        DiskBytes:
          anyOf:
            - type: "null"
            - type: number
        ErrorsPerSecond:
          anyOf:
            - type: "null"
            - type: number
        LatencySeconds:
          anyOf:
            - type: "null"
            - type: number
        MemoryBytes:
          anyOf:
            - type: "null"
            - type: number
        RequestsPerSecond:
          anyOf:
            - type: "null"
            - type: number
        Restarts:
          anyOf:
            - type: "null"
            - type: number
      required:
        - ID
        - Name
        - Partial
    TrashEntry:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        Kind:
          type: string
          description: such as stack, service, secret, config or network
        RemovedAt:
          type: string
        Stack:
          type: string
        Node:
          type: string
          description: "the name of the node that has it; empty: it is part of the cluster's state"
        SizeBytes:
          type: integer
          format: int64
          description: "absent: not known"
        ExpiresAt:
          type: string
          description: "empty: it is kept for now, because it may be the last copy of data in use"
        Contents:
          type: array
          description: the names of its parts, if it has several
          items:
            type: string
      required:
        - ID
        - Name
        - Kind
        - RemovedAt
    TrashList:
      type: object
      properties:
        Entries:
          type: array
          description: the newest first
          items:
            $ref: "#/components/schemas/TrashEntry"
      required:
        - Entries
    TrashResult:
      type: object
      properties:
        Entries:
          type: array
          description: what was restored or deleted
          items:
            $ref: "#/components/schemas/TrashEntry"
        Warnings:
          type: array
          items:
            type: string
      required:
        - Entries
    UlimitInput:
      type: object
      properties:
        Name:
          type: string
        Hard:
          type: integer
          format: int64
        Soft:
          type: integer
          format: int64
    UpdateConfigInput:
      type: object
      properties:
        Parallelism:
          type: integer
          format: int64
          description: tasks at a time; 0 is all
        Delay:
          type: integer
          format: int64
          description: nanoseconds between groups
        FailureAction:
          type: string
          description: pause | continue | rollback
        Monitor:
          type: integer
          format: int64
          description: nanoseconds after a task started in which its failure counts
        MaxFailureRatio:
          type: number
        Order:
          type: string
          description: stop-first | start-first
    UpdateReport:
      type: object
      properties:
        State:
          type: string
        StartedAt:
          type: string
        IsByUser:
          type: boolean
        Message:
          type: string
          description: Details that `State` and `Culprit` do not give.
        Culprit:
          type: object
          properties:
            TaskID:
              type: string
            State:
              type: string
              enum:
                - ""
                - accepted
                - assigned
                - complete
                - failed
                - new
                - orphaned
                - pending
                - preparing
                - ready
                - rejected
                - remove
                - running
                - shutdown
                - starting
            Message:
              type: string
            Excerpts:
              type: array
              items:
                $ref: "#/components/schemas/Excerpt"
          required:
            - TaskID
            - State
            - Message
          description: The task whose failure stopped it, or made it roll back.
        Progress:
          type: object
          properties:
            Ready:
              type: number
            Desired:
              type: number
            Message:
              type: string
          required:
            - Ready
            - Desired
            - Message
          description: Present until the update has finished.
      required:
        - State
        - StartedAt
        - IsByUser
        - Message
    UpgradeOverview:
      type: object
      properties:
        NodeID:
          type: string
          description: The node that responds.
        FeatureLevel:
          type: number
        Nodes:
          type: array
          items:
            $ref: "#/components/schemas/KnownNode"
        Busy:
          type: string
          description: Why the requesting run must not continue; '' if it may.
        Stopped:
          type: object
          properties:
            ToVersion:
              type: string
            NodeID:
              type: string
              description: the node being upgraded, or at which the run stopped
          required:
            - ToVersion
            - NodeID
          description: Where an earlier run has stopped.
      required:
        - NodeID
        - FeatureLevel
        - Nodes
        - Busy
    UpgradePackage:
      type: object
      properties:
        Kind:
          type: string
          description: deb | tar
        Architecture:
          type: string
        Version:
          type: string
        Build:
          type: string
        SHA256:
          type: string
          description: hexadecimal
        Size:
          type: number
          description: bytes
      required:
        - Kind
        - Architecture
        - Version
        - Build
        - SHA256
        - Size
    UpgradeRun:
      type: object
      properties:
        ToVersion:
          type: string
        State:
          type: string
          description: "running | failed | interrupted | unconfirmed; unconfirmed: it has stopped before the step that ends the way back"
          enum:
            - failed
            - interrupted
            - running
            - unconfirmed
        NodeID:
          type: string
          description: the node being upgraded, or at which the run stopped
        Cause:
          type: string
          description: why the run failed
        NodesDone:
          type: number
          description: number of nodes that run the new version
        Nodes:
          type: number
      required:
        - ToVersion
        - State
        - NodeID
        - Cause
        - NodesDone
        - Nodes
    Usage:
      type: object
      properties:
        Rows:
          type: array
          items:
            $ref: "#/components/schemas/TopRow"
        Warnings:
          type: array
          items:
            type: string
      required:
        - Rows
        - Warnings
    UserChange:
      type: object
      properties:
        Kind:
          type: string
        Name:
          type: string
        At:
          type: string
      required:
        - Kind
        - Name
        - At
    Version:
      type: object
      properties:
        Index:
          type: integer
          format: int64
          description: Raft index of the entry that last changed a desired field
      required:
        - Index
    VolumeAlias:
      type: object
      properties:
        Volume:
          type: string
          description: the engine's name of an anonymous volume
        Directory:
          type: string
          description: a path on the host
        ProjectPath:
          type: string
          description: of a project directory, such as ./data
        IsFile:
          type: boolean
          description: Directory is a single file of a project
    VolumeBackupInfo:
      type: object
      properties:
        ID:
          type: string
        Volumes:
          type: array
          description: by name
          items:
            type: string
        Services:
          type: array
          items:
            type: string
        NodeID:
          type: string
        Node:
          type: string
        Repository:
          type: string
        Stack:
          type: string
        Schedule:
          type: string
        NextAt:
          type: string
        IsOverdue:
          type: boolean
        Run:
          $ref: "#/components/schemas/BackupRunInfo"
          description: the run in progress
        Last:
          $ref: "#/components/schemas/BackupRunInfo"
          description: the last finished run
        LastGood:
          $ref: "#/components/schemas/BackupRunInfo"
        Warnings:
          type: array
          description: the settings that have no effect, and what a backup without labels leaves out
          items:
            type: string
        Defects:
          type: array
          description: "why it is no success, even with a good snapshot: data of its service is in no backup, or shares the repository's disk"
          items:
            type: string
        OtherIDs:
          type: array
          description: "when the backup of a service is started: those of its other data"
          items:
            type: string
        Refusals:
          type: array
          description: and why any of those could not be started
          items:
            type: string
        CheckedAt:
          type: string
          description: "when its repository last passed a check; '': never"
        IsRepositoryDamaged:
          type: boolean
        VerifiedAt:
          type: string
          description: "when it last passed a test restore; '': never"
        VerifyError:
          type: string
        HostPaths:
          type: object
          additionalProperties:
            type: string
          description: of directories that no label lists, by volume name
      required:
        - ID
        - Volumes
        - Services
        - NodeID
        - Node
        - Repository
    VolumeBackupList:
      type: object
      properties:
        Backups:
          type: array
          items:
            $ref: "#/components/schemas/VolumeBackupInfo"
        Warnings:
          type: array
          description: the settings that have no effect
          items:
            type: string
        Defects:
          type: array
          description: why the cluster's backups are no success, even if each has a good snapshot
          items:
            type: string
      required:
        - Backups
    VolumeCopyDetails:
      type: object
      properties:
        ID:
          type: string
        Purpose:
          type: string
          description: incoming | moved | replaced | standby | staged | outdated
        Volumes:
          type: array
          description: by name
          items:
            type: string
        NodeID:
          type: string
        Node:
          type: string
        Size:
          type: integer
          format: int64
          description: in bytes; -1 if it is not known
        CreatedAt:
          type: string
        ExpiresAt:
          type: string
          description: if empty, the copy is kept until it is discarded
        IsDiscarded:
          type: boolean
          description: the copy is marked for removal
        Error:
          type: string
        SourceNodeID:
          type: string
          description: "for a standby copy, even an outdated one: the node that it was copied from"
        SourceNode:
          type: string
        StateAt:
          type: string
          description: the copy has every write before this time; empty for an incomplete standby copy
        IsPromotable:
          type: boolean
        IsSourceLost:
          type: boolean
          description: "for a standby copy: the source node is down or removed, or lacks one of the volumes"
        HostPaths:
          type: object
          additionalProperties:
            type: string
          description: of project directories, by volume name
      required:
        - ID
        - Purpose
        - Volumes
        - NodeID
        - Node
        - Size
    VolumeCopyList:
      type: object
      properties:
        Copies:
          type: array
          description: the oldest first
          items:
            $ref: "#/components/schemas/VolumeCopyDetails"
      required:
        - Copies
    VolumeDeparture:
      type: object
      properties:
        ID:
          type: string
          description: for /shoal/volume-moves/{id}
        ToNodeID:
          type: string
        ToNode:
          type: string
        Phase:
          type: string
          description: waiting | filling | preparing | stopping | finishing | installing | done | failed
        Kind:
          type: string
          description: move | promotion | restore
      required:
        - ID
        - ToNodeID
        - ToNode
        - Phase
        - Kind
    VolumeDetails:
      type: object
      properties:
        ID:
          type: string
        Name:
          type: string
        NodeID:
          type: string
        Node:
          type: string
          description: by name
        Driver:
          type: string
        Options:
          type: object
          additionalProperties:
            type: string
        Labels:
          type: object
          additionalProperties:
            type: string
        Storage:
          type: string
          description: local | folder | memory | shared
        Owner:
          $ref: "#/components/schemas/VolumeOwner"
        State:
          type: string
          description: "in-use | unused | unknown | missing | given-up | incoming | old-copy | standby | staged | outdated; unknown: no service uses it, and its
            containers are not known"
        Size:
          type: integer
          format: int64
          description: in bytes; -1 if it is not known
        Services:
          type: array
          description: services whose tasks mount the volume, or did and would mount it again
          items:
            type: string
        Tasks:
          type: array
          description: names of the unfinished tasks that mount the volume
          items:
            type: string
        Containers:
          type: array
          description: standalone containers that mount the volume, including stopped ones
          items:
            type: string
        DiffersFor:
          type: array
          description: services that ask for another driver or other options
          items:
            type: string
        CreatedAt:
          type: string
          description: when its node first reported it
        Scope:
          type: string
        Mountpoint:
          type: string
        Anonymous:
          $ref: "#/components/schemas/TaskMount"
          description: "for an anonymous volume: the task mount that it was created for"
        Copy:
          $ref: "#/components/schemas/VolumeCopyDetails"
          description: the copy that this volume is part of
        CopyOf:
          type: string
          description: the volume that this volume is a copy of
        Move:
          $ref: "#/components/schemas/VolumeDeparture"
          description: the move, promotion or restore that is under way
        Standbys:
          type: array
          description: standby copies on other nodes, newest first
          items:
            $ref: "#/components/schemas/VolumeCopyDetails"
        Alias:
          $ref: "#/components/schemas/VolumeAlias"
          description: the anonymous volume or host directory that the name stands for
        ProjectPath:
          type: string
          description: of a project directory, such as ./data
        HostPath:
          type: string
          description: of a project directory, or of the one that this is a copy of
      required:
        - ID
        - Name
        - NodeID
        - Node
        - Driver
        - Options
        - Labels
        - Storage
        - Owner
        - State
        - Size
        - Services
        - Tasks
        - Containers
        - DiffersFor
    VolumeList:
      type: object
      properties:
        Volumes:
          type: array
          items:
            $ref: "#/components/schemas/VolumeDetails"
        Warnings:
          type: array
          description: what is not known, and why
          items:
            type: string
      required:
        - Volumes
        - Warnings
    VolumeMove:
      type: object
      properties:
        ID:
          type: string
        Volumes:
          type: array
          description: by name
          items:
            type: string
        Services:
          type: array
          description: services whose tasks move with the volumes
          items:
            type: string
        FromNodeID:
          type: string
        FromNode:
          type: string
        ToNodeID:
          type: string
        ToNode:
          type: string
        Phase:
          type: string
          description: waiting | filling | preparing | stopping | finishing | installing | done | failed
        Message:
          type: string
          description: human-readable description of the current step
        TotalBytes:
          type: integer
          format: int64
          description: -1 if it is not known
        Kind:
          type: string
          description: move | promotion | restore; unless it is a move, FromNode may be ToNode, or '' if no node had the volumes
        CreatedAt:
          type: string
        Error:
          type: string
        IsCancelled:
          type: boolean
        Pass:
          type: integer
          format: int64
          description: number of the copy pass, starting at 1
        DoneBytes:
          type: integer
          format: int64
          description: of TotalBytes, in this pass
        SentBytes:
          type: integer
          format: int64
          description: in all passes
        PassMilliseconds:
          type: integer
          format: int64
          description: duration of the last complete pass; the expected downtime is this plus a restart
        PauseMilliseconds:
          type: integer
          format: int64
          description: downtime, from the request to stop the tasks until they run on the new node
        Starting:
          type: array
          description: "after the operation: replicas that are not yet running on the volumes' node"
          items:
            $ref: "#/components/schemas/StartingReplica"
        OldCopyID:
          type: string
          description: the copy that keeps the volumes' previous data
        OldCopyExpiresAt:
          type: string
        Warnings:
          type: array
          items:
            type: string
        IsFromNodeRemoved:
          type: boolean
        OldCopyNode:
          type: string
        CopyID:
          type: string
          description: the copy that replaces the volumes
        StateAt:
          type: string
          description: "unless it is a move: the data has every write before this time"
        LossMilliseconds:
          type: integer
          format: int64
          description: maximum period of lost writes; set once a promotion installs the copy
        IsAutomatic:
          type: boolean
          description: started by automatic failover
        IsCancellable:
          type: boolean
        IsLossOpen:
          type: boolean
          description: an old task may still be writing; its writes after the promotion are lost in addition to LossMilliseconds
        HostPaths:
          type: object
          additionalProperties:
            type: string
          description: of project directories, by volume name
        InPlace:
          $ref: "#/components/schemas/InPlaceRestore"
      required:
        - ID
        - Volumes
        - Services
        - FromNodeID
        - FromNode
        - ToNodeID
        - ToNode
        - Phase
        - Message
        - TotalBytes
        - Kind
    VolumeMoveList:
      type: object
      properties:
        Moves:
          type: array
          description: the oldest first
          items:
            $ref: "#/components/schemas/VolumeMove"
      required:
        - Moves
    VolumeOptionsInput:
      type: object
      properties:
        NoCopy:
          type: boolean
        Labels:
          type: object
          additionalProperties:
            type: string
        DriverConfig:
          $ref: "#/components/schemas/DriverInput"
        Subpath:
          type: string
    VolumeOwner:
      type: object
      properties:
        Stack:
          type: string
          description: the stack in the volume's label, or else the service's stack
        ServiceName:
          type: string
          description: the service whose task first mounted the volume
        Slot:
          type: integer
          format: int64
    VolumeRestore:
      type: object
      properties:
        Move:
          $ref: "#/components/schemas/VolumeMove"
        Snapshot:
          $ref: "#/components/schemas/BackupSnapshot"
        Replaces:
          type: array
          description: the volumes that have data now, which is kept as a copy
          items:
            type: string
        SnapshotWarnings:
          type: array
          description: the snapshot looks wrong, or newer snapshots were skipped because they do
          items:
            type: string
      required:
        - Move
        - Snapshot
        - Replaces
