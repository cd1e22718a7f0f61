import { MetastoreError } from '../../base/errors/errors.js'
import type { Command } from '../../wire/index.js'
import type { Engine } from '../engine/index.js'
import { costOf } from '../mvcc/index.js'
import { internalHeader } from './headers.js'

export interface Disk {
  readonly engine: Pick<Engine, 'failure'>
  /** Returns false if the disk has no room for this much new data. */
  readonly admitsGrowth?: ((bytes: number) => boolean) | undefined
}

/**
 * On a full disk, commands that add no data are still accepted, because they are the way out. So
 * are topic metadata and a broker's own lease, which deleting and truncating topics need.
 */
export function storageErrorOf(
  { engine, admitsGrowth }: Disk,
  command: Command,
  copiedBytes: number,
): MetastoreError | undefined {
  const { failure } = engine
  if (failure !== undefined && failure.code !== 'no-space') return failure
  const { header, leaseGrant } = command
  const isExempt =
    header?.keepsTopics === true ||
    header?.bypassesQuota === true ||
    (header === internalHeader && leaseGrant !== undefined)
  const bytes = isExempt ? 0 : costOf(command) + copiedBytes
  if (bytes === 0) return undefined
  return failure ?? (admitsGrowth?.(bytes) === false ? new MetastoreError('no-space') : undefined)
}
