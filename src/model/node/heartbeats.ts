// What both ends of a node's session agree on.

export const heartbeat_ms_default = 1_000;
/** So few nodes can all reconnect within one period. With more, an overloaded manager lengthens the period, up to the second figure. */
export const nodesAtFixedPeriod_max = 64;
export const overloadHeartbeat_ms_max = 8_000;
/** After this many periods of silence either end gives up on the other. */
export const missedHeartbeats_max = 3;
/** While Raft shows that both ends live, the node sends one heartbeat in this many periods. It tests the path between them. */
export const periodsPerIdleHeartbeat = 10;
