// Finds changes of users, roles or authentication that only a member's backup has. They create no revision.

import { readLastEntries, snapshotDateMs } from '../../../archive/format/index.js'
import { openObject, type Target } from '../../../archive/target/index.js'
import type { TimelineTip } from '../../../archive/writer/index.js'
import { asBuffer } from '../../../base/encoding/bytes.js'
import type { LogPosition } from '../../../consensus/driver/index.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { Command } from '../../../wire/index.js'
import { type AuthVersion, isLaterAuth } from '../ancestry/compare.js'

export interface OwnAccess {
  readonly auth: AuthVersion
  /** When the disk was last known to be in use. An earlier change is its own, or a copy's. */
  readonly usedMs: number
  readonly lacks: (entry: LogPosition) => Promise<boolean>
}

/**
 * For a member whose data ends at the revision of the tip.
 * @returns the position of such a change, or of a snapshot that has one
 * @throws an error of the target
 */
export async function findMissingAccess(
  target: Target,
  { timeline, tip }: TimelineTip,
  own: OwnAccess,
  signal: AbortSignal,
): Promise<LogPosition | undefined> {
  let count = 0
  for await (const { index, term, data } of readLastEntries(target, timeline, tip, signal)) {
    const isGapless = index === tip.position.index - count++
    const { stamp, changeAuth } = Command.decode(asBuffer(data))
    const isEarlier = stamp !== undefined && stamp.timeMs > 0 && stamp.timeMs < own.usedMs
    if (!isEarlier && changeAuth === undefined) continue
    if (!isEarlier && (await own.lacks({ index, term }))) return { index, term }
    if (isGapless) return undefined
    break
  }
  // The change may be in a gap, or have expired.
  const { base } = tip
  if (base === undefined || (snapshotDateMs(base.snapshot) ?? 0) < own.usedMs) return undefined
  const { auth } = await EtcdSnapshot.open(await openObject(target, base.snapshot, { signal }))
  return isLaterAuth(auth, own.auth) ? base.position : undefined
}
