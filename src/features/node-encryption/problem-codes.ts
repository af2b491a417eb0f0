export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Node encryption: reference/networking.md#node-encryption
    /**
     * Nodes with public addresses exchange traffic in clear text. This is only a note after `--node-encryption off`.
     * @fix Run `shoal swarm update --node-encryption on`.
     */
    'node-traffic-unencrypted': 'problem';
    /**
     * Node encryption is being switched, and waits for a node or for the check of a path. Traffic continues meanwhile.
     * @fix This usually takes a few seconds. If it lasts, run `shoal doctor`.
     */
    'node-encryption-blocked': 'problem';
    /**
     * A node cannot use WireGuard. If encryption is on, it exchanges no traffic with other nodes.
     * @fix Fix the cause that the message names, usually by installing `wireguard-tools`. The node keeps trying.
     */
    'node-encryption-failed': 'problem';
    /**
     * A service uses the host's network, or publishes a port in host mode or at a fixed address. Node encryption does not cover those connections.
     * @fix Between nodes, use service names on an overlay network, or TLS.
     */
    'node-encryption-bypassed': 'notice';
  }
}
