import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { ProposeOptions, RaftNode } from '../../consensus/driver/index.js'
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
  return failure !== undefined || admitsGrowth?.(bytes) === false ? fullDiskError() : undefined
}

/**
 * Rejects a write on a member that stores no entries. It sends the client away only if the others
 * go on without this member. Otherwise the client could not log in there, and would lose its reads.
 */
export async function rejectOnFullLog(
  node: Pick<RaftNode, 'readIndex'>,
  options: ProposeOptions,
): Promise<never> {
  try {
    await node.readIndex(options)
  } catch {
    throw fullDiskError()
  }
  throw new MetastoreError('no-space')
}

/** Its field tells a client that another member may take the write. */
function fullDiskError(): MetastoreError {
  const { message } = errorCatalogue['no-space']
  return new MetastoreError('no-space', message, { fields: { isOwnDisk: true } })
}
