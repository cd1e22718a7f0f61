// Remembers the names of removed users, because a certificate outlives its user. The row holds the
// format (1 byte), then the CRC-32C of each name (4 bytes, little-endian), oldest first. Apply
// never acts on it, so hashes omit it, and any other format counts as empty. Backups copy it as it is.

import { crc32c } from '../../../base/encoding/crc32c.js'
import { currentFormat } from '../../../base/formats.js'
import { removedUsersRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'

const maxNames = 1000
const format = currentFormat('removedUsers')

export function wasUserRemoved(rows: Pick<Stage, 'get'>, name: string): boolean {
  return readChecksums(rows).includes(crc32c(Buffer.from(name)))
}

export function rememberRemovedUser(rows: Pick<Stage, 'get' | 'set'>, name: string): void {
  remember(rows, [crc32c(Buffer.from(name))])
}

/** An owner's removals stop at half of the row, so that they never push out root's. */
export function rememberRemovalByOwner(rows: Pick<Stage, 'get' | 'set'>, name: string): void {
  if (readChecksums(rows).length < maxNames / 2) rememberRemovedUser(rows, name)
}

/** Adds the names in the row of another state. */
export function rememberRemovedUsersOf(rows: Pick<Stage, 'get' | 'set'>, row: Buffer): void {
  const added = readChecksums({ get: () => row })
  if (added.length > 0) remember(rows, added)
}

function remember(rows: Pick<Stage, 'get' | 'set'>, added: readonly number[]): void {
  const earlier = readChecksums(rows).filter((each) => !added.includes(each))
  const kept = [...earlier, ...added].slice(-maxNames)
  const row = Buffer.alloc(1 + 4 * kept.length)
  row[0] = format
  for (const [at, checksum] of kept.entries()) row.writeUInt32LE(checksum, 1 + 4 * at)
  rows.set(removedUsersRow, row)
}

function readChecksums(rows: Pick<Stage, 'get'>): number[] {
  const row = rows.get(removedUsersRow)
  if (row?.[0] !== format) return []
  return Array.from({ length: (row.length - 1) >> 2 }, (_, at) => row.readUInt32LE(1 + 4 * at))
}
