import { hasCode, messageOf } from '../../base/errors/errors.js'
import { isMajority } from '../../base/majority.js'
import { defaultReplicationFactor } from '../../domain/keys/topic-names.js'
import type { CreateTopicResponse, MemberListResponse } from '../../wire/index.js'

/**
 * Without a count, the member chooses. Members up to 0.10.0 reject that, so during a rolling upgrade
 * the count is chosen here, and stays fixed.
 */
export async function createWithReplicas(
  replicas: number | undefined,
  create: (replicationFactor: number) => Promise<CreateTopicResponse>,
  listMembers: () => Promise<MemberListResponse>,
): Promise<CreateTopicResponse> {
  try {
    return await create(replicas ?? 0)
  } catch (error) {
    const needsCount =
      hasCode(error, 'invalid-topic') && messageOf(error).includes('must be at least 1, got 0')
    if (!needsCount) throw error
  }
  const voters = (await listMembers()).members.filter(({ isLearner }) => !isLearner)
  const wanted = Math.min(defaultReplicationFactor, voters.length)
  try {
    return await create(wanted)
  } catch (error) {
    if (hasCode(error, 'too-few-brokers') && isMajority(wanted - 1, wanted))
      return create(wanted - 1)
    // Unlike a description, the message needs no permission to read the topic.
    const existing = /replication factor (\d+)/.exec(messageOf(error))?.[1]
    if (!hasCode(error, 'topic-exists') || existing === undefined) throw error
    return create(Number(existing))
  }
}
