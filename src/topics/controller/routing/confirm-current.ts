import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../../base/time/clock.js'
import { LogEndResponse } from '../../../wire/index.js'
import type { PartitionGroups } from '../../partitions/index.js'
import { isBehind } from '../../partitions/recovery/rebuild-plan.js'
import type { BrokerCalls } from './broker-calls.js'

/** How long a member that hangs delays a read. */
const patienceMs = 500

interface Broker extends Pick<BrokerCalls, 'ask'> {
  readonly memberId: bigint
  readonly groups: PartitionGroups
}

/**
 * Resolves once the local replica has every record that was acknowledged before the call.
 * @throws MetastoreError `not-leader`, or as `PartitionGroups.confirmLeadership`
 */
export function confirmCurrent(
  broker: Broker,
  clock: Clock,
  groupId: bigint,
  signal: CancelSignal,
): Promise<void> {
  return broker.groups.status(groupId)?.isRetired
    ? compareLogs(broker, clock, groupId, signal)
    : broker.groups.confirmLeadership(groupId, { signal })
}

/**
 * A replica with a full disk cannot use ReadIndex, whose heartbeats would keep the others from
 * electing a successor. It applies Raft's election restriction (5.4.1) instead, which needs no
 * write: a log that is as up to date as those of a quorum has every committed entry.
 */
async function compareLogs(
  broker: Broker,
  clock: Clock,
  groupId: bigint,
  signal: CancelSignal,
): Promise<void> {
  const own = broker.groups.logEnd(groupId)
  if (!own?.isApplied) throw new MetastoreError('not-leader')
  const { voters, isQuorum, last } = own
  const timeoutError = () => new MetastoreError('request-timed-out')
  const ends = new Map([[broker.memberId, last]])
  const others = voters.filter((id) => id !== broker.memberId)
  // Waiting for more than a quorum exposes a voter that is back on an old disk.
  await Promise.allSettled(
    others.map(async (id) => {
      const response = await withDeadline(
        { clock, timeoutMs: patienceMs, signal, timeoutError },
        (source) => broker.ask(id, { logEnd: {}, groupId }, source),
      )
      const { lastIndex: index, lastTerm: term } = LogEndResponse.decode(response)
      ends.set(id, { index, term })
    }),
  )
  if (!isQuorum(ends) || ends.values().some((end) => isBehind(last, end)))
    throw new MetastoreError('not-leader')
}

/** @throws MetastoreError `partition-not-found` unless this member has a replica that could vote */
export function describeLogEnd(groups: PartitionGroups, groupId: bigint): Buffer {
  const own = groups.logEnd(groupId)
  if (own === undefined) throw new MetastoreError('partition-not-found')
  return LogEndResponse.encode({ lastIndex: own.last.index, lastTerm: own.last.term })
}
