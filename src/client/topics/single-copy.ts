import type { MemberListResponse } from '../../wire/index.js'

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
