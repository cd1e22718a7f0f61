import { hasCode } from '../../base/errors/errors.js'
import type { CreateTopicResponse, MemberListResponse, Topic } from '../../wire/index.js'

/**
 * Without a count, a new topic gets one replica and an existing topic keeps its own. A program that
 * creates its topic at startup therefore still starts after an operator has added replicas.
 */
export async function createWithReplicas(
  replicas: number | undefined,
  create: (replicationFactor: number) => Promise<CreateTopicResponse>,
  describe: () => Promise<Topic | undefined>,
): Promise<CreateTopicResponse> {
  try {
    return await create(replicas ?? 1)
  } catch (error) {
    if (replicas !== undefined || !hasCode(error, 'topic-exists')) throw error
    const existing = await describe().catch(() => undefined)
    if (existing === undefined) throw error
    return create(existing.replicationFactor)
  }
}

/**
 * Explains the risk of a topic with one copy, and its remedy. Returns undefined if the cluster has
 * no other voter, or cannot say: advice must not fail a request that has succeeded.
 * @param topic the name of an existing topic, and so safe in a command
 * @param spell how the caller gives a count when it creates a topic
 */
export async function singleCopyWarning(
  topic: string,
  listing: Promise<MemberListResponse>,
  spell: (replicas: number) => string,
): Promise<string | undefined> {
  const members = (await listing.catch(() => undefined))?.members ?? []
  const replicas = Math.min(3, members.filter(({ isLearner }) => !isLearner).length)
  if (replicas < 2) return undefined
  return (
    `topic ${topic} has a single copy of its records, so losing one member can lose them: ` +
    `run "metastore topic alter ${topic} --replicas ${replicas}", and pass ${spell(replicas)} wherever the topic is created`
  )
}
