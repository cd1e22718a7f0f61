const epochMs = Date.UTC(2020, 0, 1)
/** However wrong the clock is, new members must be able to join. They reject terms above 2^32. */
const maxSeconds = 2_000_000_000
/** Allows for missed elections when the clock is behind. */
export const unseenTerms = 100

/**
 * The term in which a restored or forced cluster continues. Clients such as Patroni reject a lower term
 * under the same cluster ID. Old data knows neither the elections nor the recoveries since, but
 * seconds pass faster than both. Members need not agree on the result: Raft adopts the highest.
 */
export function recoveryTerm(knownTerm: number, dateMs: number): number {
  const seconds = Math.floor((dateMs - epochMs) / 1000)
  return Math.max(knownTerm + unseenTerms, Math.min(seconds, maxSeconds))
}
