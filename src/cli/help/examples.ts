export interface CommandExample {
  comment: string;
  /** As typed in a shell; a backslash may continue it on another line. */
  line: string;
}

/** The examples in `--help` and the manual pages: by command, each command line under its comment. */
export const commandExamples: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  shoal: {
    'Create a cluster on this machine': 'shoal swarm init',
    'Deploy the Compose project in this directory': 'shoal deploy',
  },
  'shoal certificate authority': {
    'Save the root certificate, to install it on clients': 'shoal certificate authority > shoal-root.pem',
  },
  'shoal certificate import': {
    'Reuse the certificates that Traefik has obtained': 'shoal certificate import acme.json',
  },
  'shoal certificate ls': {
    'Show how each certificate is obtained': "shoal certificate ls --format '{{.Name}}: {{.Method}}'",
  },
  'shoal certificate renew': { 'Renew a certificate before it is due': 'shoal certificate renew example.com' },
  'shoal certificate rotate-ca': {
    'Create a new root certificate': 'shoal certificate rotate-ca',
    'Switch to the new root after your clients trust it': 'shoal certificate rotate-ca --finish',
  },
  'shoal completion': {
    'Install completion for fish': 'shoal completion fish > ~/.config/fish/completions/shoal.fish',
  },
  'shoal config create': { 'Store a configuration file in the cluster': 'shoal config create nginx-conf nginx.conf' },
  'shoal context create': {
    'Connect this machine to an existing cluster': 'shoal context create --use --docker host=ssh://root@server1 prod',
  },
  'shoal context use': { 'Send further commands to the cluster "prod"': 'shoal context use prod' },
  'shoal cp': {
    'Download a file from the service "db"': 'shoal cp db:/tmp/dump.sql .',
    'Upload the contents of a directory': 'shoal cp ./uploads/. web:/data/uploads',
  },
  'shoal daemon': { 'Run the daemon and serve Prometheus metrics': 'shoal daemon --metrics-addr 10.0.0.1:9323' },
  'shoal dashboard': { "Print the dashboard's URL, using a fixed port": 'shoal dashboard --no-open --port 8000' },
  'shoal deploy': {
    'Build what has changed, deploy it, and print its URLs': 'shoal deploy',
    'Serve HTTPS, with "shoal.http.host: DOMAIN" under deploy.labels': 'shoal deploy',
    'Preview a deployment': 'shoal deploy --dry-run',
    'Deploy a second copy with other settings': 'shoal deploy -f compose.yml -f staging.yml -p shop-staging',
  },
  'shoal doctor': {
    'Check all nodes, from a manager': 'shoal doctor',
    'Also write a file to attach to a bug report': 'shoal doctor --report',
  },
  'shoal events': {
    'Show who changed a service in the last 24 hours': 'shoal events --service web --since 24h',
    'Watch changes as they happen': 'shoal events --follow',
  },
  'shoal exec': {
    'Open a shell': 'shoal exec web',
    'Run a command in replica 2': 'shoal exec web.2 ls /data',
  },
  'shoal lab up': { 'Start a test cluster of three managers': 'shoal lab up --init' },
  'shoal logs': { 'Follow the logs of the service "web"': 'shoal logs --tail 20 -f web' },
  'shoal network create': {
    'Create an encrypted network that spans all nodes': 'shoal network create -d overlay --opt encrypted backend',
  },
  'shoal node add': {
    'Set up two servers as workers': 'shoal node add ssh://root@server2 ssh://root@server3',
    'Go from one manager to three': 'shoal node add --role manager ssh://root@server2 ssh://root@server3',
  },
  'shoal node drain': {
    'Preview which tasks and volumes would move': 'shoal node drain --dry-run node2',
    'Move all tasks and volumes to other nodes': 'shoal node drain node2',
    'Prepare for a reboot; tasks with volumes stop until the node is active': 'shoal node drain --keep-data node2',
  },
  'shoal node ls': { 'List only the managers': 'shoal node ls --filter role=manager' },
  'shoal node promote': { 'Go from one manager to three, for high availability': 'shoal node promote node2 node3' },
  'shoal node rm': { 'Remove a node that has left the cluster': 'shoal node rm node3' },
  'shoal node update': {
    'Add a label for placement constraints': 'shoal node update --label-add zone=west node2',
    'Put a node back into service after maintenance': 'shoal node update --availability active node2',
  },
  'shoal git redeploy': {
    "Replace the stack's variables, and deploy them": 'shoal git redeploy --env-file production.env shop',
  },
  'shoal notify add': {
    'Send alerts to a Slack webhook': 'shoal notify add --format slack --url-file slack-url.txt chat',
    'Send a heartbeat to an uptime monitor': 'shoal notify add --format heartbeat --url-file monitor-url.txt uptime',
  },
  'shoal notify test': { 'Check that the receiver "chat" gets notifications': 'shoal notify test chat' },
  'shoal notify update': {
    'Also report deployments and automatic image updates': 'shoal notify update --deployments --image-updates chat',
  },
  'shoal port-forward': {
    'Reach a database at localhost:5432': 'shoal port-forward db 5432',
    'Forward local port 8080 to port 80 of replica 2': 'shoal port-forward web.2 8080:80',
  },
  'shoal ps': { 'Show the tasks of the service "web", with complete error messages': 'shoal ps --no-trunc web' },
  'shoal raft dump': { 'Print a range of log entries': 'shoal raft dump --from 1200 --to 1210' },
  'shoal route logs': {
    'Follow the requests for a hostname': 'shoal route logs --tail 20 --follow shop.example.com',
    'Show the server errors of the last hour': `shoal route logs --since 1h --grep '"status":5'`,
  },
  'shoal route ls': {
    'Show the middlewares of each route': "shoal route ls --format '{{.Hosts}}{{.Match}}: {{.Steps}}'",
  },
  'shoal run': {
    'Run a database migration with the settings of the service "web"': 'shoal run web ./manage.py migrate',
    'Run the migration from a new image before you deploy it': 'shoal run --image shop:2 web ./manage.py migrate',
  },
  'shoal secret create': { 'Create a secret from a file': 'shoal secret create db-password password.txt' },
  'shoal service create': {
    'Run three replicas, reachable at port 8080 of every node':
      'shoal service create --name web --replicas 3 -p 8080:80 nginx',
    "Serve a site over HTTPS with a Let's Encrypt certificate":
      'shoal service create --name site --http-host example.com nginx',
    'Store data in a volume': 'shoal service create --name cache --mount src=cache,dst=/data redis',
    'Run a cron job every night at 03:00 UTC': 'shoal service create --name nightly --schedule "0 3 * * *" alpine date',
  },
  'shoal service diff': {
    'Compare a service with the result of an update': 'shoal service diff --image nginx:alpine web',
  },
  'shoal service inspect': { 'Show the settings of a service in readable form': 'shoal service inspect --pretty web' },
  'shoal service logs': {
    'Show recent log lines, then follow the log': 'shoal service logs --tail 100 --follow web',
    "Search yesterday's logs": "shoal service logs --since 48h --until 24h --grep '(?i)error' web",
  },
  'shoal service ls': { 'List the services whose names start with "shop"': 'shoal service ls --filter name=shop' },
  'shoal service outdated': { 'Check all services for newer minor versions': 'shoal service outdated --follow minor' },
  'shoal service promote': { 'Approve a canary deployment': 'shoal service promote web' },
  'shoal service ps': { 'Show where tasks run, with complete error messages': 'shoal service ps --no-trunc web' },
  'shoal service restart': { 'Restart a service, and record why': 'shoal service restart -m "clear the cache" web' },
  'shoal service rm': { 'Preview the removal of a service': 'shoal service rm --dry-run web' },
  'shoal service rollback': { 'Roll back a bad release': 'shoal service rollback web' },
  'shoal service run': { 'Run the scheduled job "nightly" now': 'shoal service run nightly' },
  'shoal service runs': { 'Show the past runs and the next run of a job': 'shoal service runs nightly' },
  'shoal service scale': { 'Scale two services': 'shoal service scale web=6 worker=2' },
  'shoal service update': {
    'Deploy another image with a rolling update': 'shoal service update --image nginx:alpine web',
    'Serve the service over HTTPS': 'shoal service update --http-host example.com web',
    'Set an environment variable and a memory limit':
      'shoal service update --env-add MODE=production --limit-memory 512m web',
    'Preview an update without applying it': 'shoal service update --dry-run --replicas 6 web',
  },
  'shoal stack config': {
    'Show the result of merging two Compose files': 'shoal stack config -c compose.yml -c production.yml',
  },
  'shoal stack deploy': {
    'Create or update the stack "shop", and wait until it runs': 'shoal stack deploy -c compose.yml shop',
    'Deploy images from a private registry': 'shoal stack deploy -c compose.yml --with-registry-auth shop',
    'Also remove services that are no longer in the file': 'shoal stack deploy -c compose.yml --prune shop',
    'Replace the running Docker Compose project': 'shoal stack deploy -c compose.yml --takeover shop',
    'Deploy each new commit of a branch': 'shoal stack deploy --git git@example.com:team/shop.git#main --watch shop',
  },
  'shoal stack diff': {
    'Preview a deployment': 'shoal stack diff -c compose.yml shop',
    'Compare two earlier deployments': 'shoal stack diff --from 3 --to 4 shop',
  },
  'shoal stack export': { 'Save a running stack as a Compose file': 'shoal stack export shop > exported.yml' },
  'shoal stack history': { 'Find the number of a deployment to roll back to': 'shoal stack history shop' },
  'shoal stack logs': { 'Follow the logs of all services of a stack': 'shoal stack logs --tail 20 --follow shop' },
  'shoal stack ps': { 'List only the current tasks': 'shoal stack ps --filter desired-state=running shop' },
  'shoal stack rm': { 'Remove a stack, and wait until its tasks have stopped': 'shoal stack rm --detach=false shop' },
  'shoal stack rollback': {
    'Roll back the last deployment': 'shoal stack rollback shop',
    'Roll back to deployment 3': 'shoal stack rollback --to 3 shop',
  },
  'shoal stack stop': {
    'Stop a stack': 'shoal stack stop shop',
    'Show visitors your own page meanwhile': 'shoal stack stop --page maintenance.html --retry-after 30m shop',
  },
  'shoal stack maintenance': {
    'Keep visitors out while the services run': 'shoal stack maintenance on shop',
    'Let visitors in again': 'shoal stack maintenance off shop',
  },
  'shoal status': {
    'Show current problems and how to fix them': 'shoal status',
    'Check what the loss of one node would take down': 'shoal status --single-points-of-failure',
  },
  'shoal swarm backup': {
    'Back up the cluster state and volumes to the configured repository': 'shoal swarm backup',
    'Back up only the cluster state to a file': 'shoal swarm backup /mnt/backups/swarm.backup',
  },
  'shoal swarm ca': { "Save the cluster's root certificate": 'shoal swarm ca > ca.pem' },
  'shoal swarm import': { 'Preview an import from the Docker Swarm on this machine': 'shoal swarm import --dry-run' },
  'shoal swarm init': {
    'Install Shoal on a Debian or Ubuntu server, and create a cluster there': 'shoal swarm init ssh://root@server1',
    'Create a cluster with this machine as its first manager': 'shoal swarm init',
    'Choose the IP address that other nodes connect to': 'shoal swarm init --advertise-addr 10.0.0.1',
  },
  'shoal swarm join': {
    'Join with the token that "shoal swarm join-token" prints on a manager':
      'shoal swarm join --token "$TOKEN" 10.0.0.1:2377',
  },
  'shoal swarm join-token': {
    'Print the command that adds a worker': 'shoal swarm join-token worker',
    'Replace a leaked manager token': 'shoal swarm join-token --rotate manager',
  },
  'shoal swarm restore': {
    'Restore the cluster state and volumes from S3':
      'shoal swarm restore --repository s3:https://s3.example.com/backups \\\n    --credentials-file keys.env',
    'Restore the cluster state from a file': 'shoal swarm restore /mnt/backups/swarm.backup',
  },
  'shoal swarm takeover': {
    'Preview the migration from Docker Swarm': 'shoal swarm takeover --dry-run',
    'Migrate the stack "shop" and the services that must move with it': 'shoal swarm takeover shop',
    'Move the services back to Docker Swarm': 'shoal swarm takeover --rollback',
  },
  'shoal swarm settings': { 'Show what each setting does': "shoal swarm settings --format '{{.Name}}: {{.Effect}}'" },
  'shoal swarm update': {
    'Back up to S3 every night; "restic-password" and "s3-keys" are secrets':
      'shoal swarm update --backup "0 3 * * *" \\\n    --backup-repository s3:https://s3.example.com/backups \\\n    --backup-password restic-password --backup-credentials s3-keys',
    'Use DNS-01 challenges, with credentials from the secret "dns"':
      'shoal swarm update --acme-dns-provider cloudflare --acme-dns-credentials dns',
  },
  'shoal system df': { 'Find out what fills the disk of a node': 'shoal system df --verbose node2' },
  'shoal system prune': { 'Preview what can be removed from all nodes': 'shoal system prune --dry-run' },
  'shoal token create': {
    'Let a pipeline deploy one stack for 30 days, with the token in SHOAL_TOKEN':
      'shoal token create --role operate --stack shop --expires 30d ci',
  },
  'shoal top': {
    'Find the services that use the most memory': 'shoal top --sort memory',
    'Show the tasks of one service': 'shoal top web',
  },
  'shoal trash empty': {
    'Delete one entry permanently': 'shoal trash empty shop',
    'Delete everything in the trash permanently': 'shoal trash empty',
  },
  'shoal trash ls': { 'Show what can be restored': 'shoal trash ls' },
  'shoal trash restore': { 'Undo "shoal stack rm shop"': 'shoal trash restore shop' },
  'shoal upgrade': {
    'After installing a new version on this machine, preview the upgrade': 'shoal upgrade --all --dry-run',
    'Upgrade all nodes': 'shoal upgrade --all',
  },
  'shoal volume backup': { 'Back up a volume to its configured repository': 'shoal volume backup db-data' },
  'shoal volume backups': { 'List the snapshots of a volume': 'shoal volume backups db-data' },
  'shoal volume check': { 'Check all data in the backup repositories': 'shoal volume check --read-all' },
  'shoal volume files': { 'List a directory of the newest good backup': 'shoal volume files --path /2026 photos' },
  'shoal volume ls': {
    'Find the unused volumes of a stack': 'shoal volume ls --filter stack=shop --filter state=unused',
  },
  'shoal volume move': { 'Move a database and its volume to node3': 'shoal volume move db-data node3' },
  'shoal volume promote': {
    'Show how much data a failover would lose': 'shoal volume promote --dry-run db-data',
    'Fail over to a standby copy once its lost node is confirmed to be off; writes since its last update are lost':
      'shoal volume promote db-data',
  },
  'shoal volume restore': {
    "Replace a volume's data with the newest good backup": 'shoal volume restore db-data',
    'Restore into a new volume, keeping the current data': 'shoal volume restore --as db-restored db-data',
    'Restore one file': 'shoal volume restore --path /2026/cat.jpg photos',
  },
  'shoal volume rm': {
    'Move a volume to the trash; "shoal trash restore db-data" brings it back': 'shoal volume rm db-data',
  },
  'shoal volume rotate-password': {
    'Change the password in the secret backup-password':
      'shoal volume rotate-password backup-password new-password.txt',
    'Continue a rotation that has stopped': 'shoal volume rotate-password',
  },
  'shoal volume verify': { 'Check that the last good backup can be restored': 'shoal volume verify db-data' },
};

export const examplesOfCommand = (path: string): CommandExample[] =>
  Object.entries(commandExamples[path] ?? {}).map(([comment, line]) => ({ comment, line }));
