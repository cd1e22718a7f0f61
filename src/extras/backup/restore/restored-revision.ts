// Sets apart the revisions of restores that cannot see each other. It is pure.

import { crc32 } from '../../../base/encoding/crc32.js'

/** More revisions than a cluster gives out between its backup and its loss. */
export const defaultRaise = 1_000_000_000

const epoch = { revision: 0, dateMs: Date.UTC(2020, 0, 1) }
/** More than a cluster averages between two recoveries. */
const revisionsPerMs = 10
/** However wrong the clock is, revisions must stay far below 2^48. */
const maxElapsedMs = 2e12

/**
 * Without a backup to record them, two recoveries from one history may not know of each other. Time sets them apart.
 * Both may have the same `least`, as after a restore, so the result reaches that in whole steps.
 * @param since the history's last recovery
 */
export function revisionByClock(dateMs: number, least: number, since = epoch): number {
  const elapsedMs = Math.min(Math.floor(dateMs) - since.dateMs, maxElapsedMs)
  const dated = since.revision + revisionsPerMs * elapsedMs
  return dated + defaultRaise * Math.max(1, Math.ceil((least - dated) / defaultRaise))
}

/**
 * Members that each restore the file must agree, and share no clock, but they do share the token.
 * Its checksum sets restores apart. A watch from a higher revision than the store's would wait in
 * silence, so a number at its end, as in `restored-2`, also orders them.
 */
export function raiseByToken(token: string): number {
  const count = Number(/-(\d{1,2})$/.exec(token)?.[1] ?? 0)
  return defaultRaise * (1 + 10 * count) + crc32(token)
}

/** The first token like `restored-2` that adds more than `raise`, if there is one. */
export function tokenAbove(raise: number): string | undefined {
  const tokens = Array.from({ length: 99 }, (_, at) => `restored-${at + 1}`)
  return tokens.find((token) => raiseByToken(token) > raise)
}
