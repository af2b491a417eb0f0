export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // HTTP routes: guide/https.md
    /**
     * A route is not served, and its requests get status 503.
     * @fix Correct the service's labels or the objects that they refer to. See `shoal route ls`.
     */
    'route-refused': 'problem';
    /**
     * Most requests to a route get a 5xx response.
     * @fix Check the route's port and protocol, and the service's log. Roll back if an update caused the errors.
     */
    'route-failing': 'problem';
    /**
     * The [server behind a URL](https.md#urls) is unreachable, or a route has no port.
     * @fix Start the server, or correct the URL or port.
     */
    'route-backend-failing': 'problem';
    /**
     * A service's `shoal.http` labels replace its Traefik router, but lack the router's authentication or IP allow list.
     * @fix Add the same protection to the `shoal.http` labels. Compare the routes with `shoal route ls`.
     */
    'route-unguarded': 'problem';
    /**
     * A service publishes a port to everyone that its route protects with authentication or an IP allow list.
     * @fix Stop publishing the port, or run the suggested command, which publishes it on 127.0.0.1.
     */
    'route-port-unguarded': 'problem';
    /**
     * No ready node is an HTTP proxy, so no route is served.
     * @fix Run `shoal node update --label-add shoal.http=proxy NODE`. That node receives the private keys of all certificates.
     */
    'no-http-proxy': 'problem';
    /**
     * A node cannot serve HTTP routes.
     * @fix Fix the reported cause; the node retries automatically. If no client uses the node, give it the label `shoal.http=off`.
     */
    'http-entrance-failed': 'problem';
    /**
     * A service publishes port 80 or 443, so routes are not served on that port.
     * @fix Remove the published port or the service.
     */
    'http-port-taken': 'problem';
    /**
     * A node's firewall drops requests for HTTP routes.
     * @fix Open the ports on that node with the suggested command.
     */
    'http-port-closed': 'problem';
    /**
     * Running tasks get no requests because their containers lack the route's port.
     * @fix Wait for the update that replaces the tasks.
     */
    'http-ports-missing': 'problem';
    /**
     * An HTTP proxy cannot reach some tasks because a node has no kernel tunnel.
     * @fix Fix the cause shown in that node's log, or run a task of the service on every proxy.
     */
    'http-tasks-unreachable': 'problem';
    /**
     * A host or network uses the HTTP proxy's subnet.
     * @fix Change `--http-proxy-subnet` with `shoal swarm update`, and update the applications that trust the subnet.
     */
    'http-proxy-subnet-overlap': 'problem';
    /**
     * Routes have more hostnames than the internal DNS can hold. Containers resolve the rest through external DNS.
     * @fix Use wildcard hosts, or set `--http-internal-dns off` and list the required names in `--http-internal-hosts`.
     */
    'http-internal-dns-full': 'problem';
    /**
     * A Traefik configuration file was not read, or Traefik has restarted since its files were read.
     * @fix Follow the reported advice, and read the files again with `shoal swarm update --http-labels traefik`.
     */
    'traefik-files-unread': 'problem';

    // TLS certificates: reference/certificates.md
    /**
     * A route has no certificate: issuance failed, or has not finished in 10 minutes.
     * @fix Fix the reported cause. To retry immediately, run `shoal certificate renew NAME`.
     */
    'certificate-missing': 'problem';
    /**
     * The renewal of a route's certificate has failed.
     * @fix Fix the reported cause. To retry immediately, run `shoal certificate renew NAME`.
     */
    'certificate-not-renewed': 'problem';
    /**
     * A route's certificate has expired or has 14 days left. For a short-lived certificate, the limit is a sixth of its lifetime.
     * @fix Fix the renewal. If you supplied the certificate, put a new one in a new secret and update `shoal.http.certificate`.
     */
    'certificate-ends': 'problem';
    /**
     * A rotation of the private CA was started but not finished.
     * @fix When your clients trust both roots, run `shoal certificate rotate-ca --finish`.
     */
    'private-ca-rotating': 'problem';
  }
}
