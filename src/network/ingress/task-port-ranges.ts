/**
 * The ports of a node that lead to its tasks. Traffic through the tunnel distinguishes them by number only, so the ranges must not overlap.
 */
export const taskPortRanges = {
  /** Linux's default range of ephemeral ports. */
  public: { first: 32_768, last: 60_999 },
  /** For `LocalOnly` addresses, and for what the engine binds to loopback. */
  localOnly: { first: 61_000, last: 65_535 },
  /** For when the others are all taken. */
  low: { first: 1_024, last: 32_767 },
} as const;
