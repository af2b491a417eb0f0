export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Changes that lose data: guide/volumes.md
    /**
     * Tasks have left a node that is down. Their anonymous volumes had no data at the node's last check, but may have some now.
     * @fix If the services keep data there, bring the node back.
     */
    'volumes-unchecked': 'problem';
    /**
     * A task was replaced before its first write to an anonymous volume was noticed. The files stay for 7 days.
     * @fix Run the suggested command to continue with them, or delete them with `shoal trash empty`.
     */
    'volume-left-behind': 'problem';
  }
}
