import { createHash } from 'node:crypto'
import { abridge, maxQuotedBytes } from '../../../base/encoding/quoting.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { ImpairedGroup, ImpairedReplica, ImpairmentsResponse } from '../../../wire/index.js'
import type { PartitionGroups, PartitionStatus } from '../../partitions/index.js'
import type { BrokerContext } from '../context.js'
import { partitionOf, topicIdOf } from '../metadata/metadata-schema.js'

/** Undefined if the replica is healthy. */
export function impairmentOf(
  brokerId: bigint,
  status: PartitionStatus | undefined,
): ImpairedReplica | undefined {
  if (status === undefined) return undefined
  const { condition, damage, isRetired } = status
  if (condition === 'healthy') {
    if (!isRetired) return undefined
    return ImpairedReplica.create({ brokerId, condition: 'out-of-space' })
  }
  const reason = abridge(damage?.reason ?? '', maxQuotedBytes)
  return ImpairedReplica.create({ brokerId, condition, file: damage?.file ?? '', reason })
}

export function heldReplica(brokerId: bigint): ImpairedReplica {
  const reason = 'a recovery is looking for the best copy: see metastore status'
  return ImpairedReplica.create({ brokerId, condition: 'waiting', reason })
}

/** Describes the replica of a broker that is no longer a member. */
export function removedReplica(brokerId: bigint): ImpairedReplica {
  const reason = 'the member was removed from the cluster'
  return ImpairedReplica.create({ brokerId, condition: 'lost', file: 'partitions', reason })
}

/**
 * Restarts a partition that has a replica on this member. `accept` returns false if it is not lost.
 * @throws MetastoreError `partition-not-lost`, `partition-not-found`
 */
export async function acceptLocalLoss(
  { groups, memberId, logger }: Pick<BrokerContext, 'groups' | 'memberId' | 'logger'>,
  groupId: bigint,
  accept: () => Promise<boolean>,
): Promise<void> {
  const lost = impairmentOf(memberId, groups.status(groupId))
  if (!(await accept())) throw new MetastoreError('partition-not-lost')
  logger.with({ caller: 'topics/controller/health/impairments.ts' }).warn('accepted data loss', {
    topicId: topicIdOf(groupId),
    partition: partitionOf(groupId),
    file: lost?.file,
  })
}

/** Tracks this member's impaired replicas, so that a report does not have to visit healthy ones. */
export class Impairments {
  readonly #memberId: bigint
  readonly #groups: PartitionGroups
  readonly #suspects = new Set<bigint>()
  readonly #release: () => void
  #report: ImpairmentsResponse | undefined

  constructor(memberId: bigint, groups: PartitionGroups) {
    this.#memberId = memberId
    this.#groups = groups
    this.#release = groups.onConditionChange((id) => {
      this.#suspects.add(id)
      this.#report = undefined
    })
  }

  /** Finds changes that are not announced: a full disk, or a replica's removal. */
  scan(): void {
    for (const id of this.#groups.list()) {
      if (impairmentOf(this.#memberId, this.#groups.status(id))) this.#suspects.add(id)
    }
    this.#report = undefined
  }

  /** Reports all replicas, unless they still match `digest`. */
  report(digest: string): ImpairmentsResponse {
    this.#report ??= this.#collect()
    return this.#report.digest === digest ? ImpairmentsResponse.create({ digest }) : this.#report
  }

  reportOne(groupId: bigint): ImpairmentsResponse {
    return ImpairmentsResponse.create({ groups: this.#find(groupId) })
  }

  close(): void {
    this.#release()
  }

  #collect(): ImpairmentsResponse {
    const groups = [...this.#suspects].flatMap((id) => this.#find(id))
    this.#suspects.clear()
    for (const { groupId } of groups) this.#suspects.add(groupId)
    if (groups.length === 0) return ImpairmentsResponse.create()
    const encoded = ImpairmentsResponse.encode(ImpairmentsResponse.create({ groups }))
    const digest = createHash('sha256').update(encoded).digest('base64')
    return ImpairmentsResponse.create({ digest, groups })
  }

  #find(groupId: bigint): ImpairedGroup[] {
    const replica = impairmentOf(this.#memberId, this.#groups.status(groupId))
    return replica === undefined ? [] : [ImpairedGroup.create({ groupId, replica })]
  }
}
