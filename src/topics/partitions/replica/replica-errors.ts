import { MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { noMember, type ProposeResult, type Raft } from '../../../consensus/raft/index.js'
import { DamageError } from '../damage.js'

/** The store has reported the damage, so this replica is giving way and the caller can retry. */
export function retriable<T>(reading: Promise<T>): Promise<T> {
  return reading.catch((error: unknown) => {
    throw error instanceof DamageError ? new MetastoreError('leader-changed') : error
  })
}

/** Returns undefined if Raft accepted the proposal. */
export function proposalError(
  result: ProposeResult,
  groupId: bigint,
  raft: Raft,
): MetastoreError | undefined {
  if (result.outcome === 'accepted') return undefined
  const { leaderId } = raft.status()
  const group = toHexId(groupId)
  if (result.outcome === 'transferring') {
    return new MetastoreError(
      'not-leader',
      `leadership transfer in progress for partition group ${group}`,
    )
  }
  const leader = leaderId === noMember ? 'unknown' : `member ${toHexId(leaderId)}`
  return new MetastoreError(
    'not-leader',
    `not the leader of partition group ${group} (leader: ${leader})`,
  )
}
