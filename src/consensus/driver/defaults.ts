// The flags import these defaults, so this file must not load the rest of the driver.

const tickMs = 100
const electionTicks = 10

/** As in etcd, the request timeout is 5 s plus two election timeouts. */
export function requestTimeoutFor(electionTimeoutMs: number): number {
  return 5000 + 2 * electionTimeoutMs
}

/** The defaults of the node options that flags set. */
export const nodeDefaults = {
  tickMs,
  electionTicks,
  initialElectionTickAdvance: true,
  requestTimeoutMs: requestTimeoutFor(electionTicks * tickMs),
  catchUpEntries: 10_000,
} as const
