import { quote } from '../../base/encoding/quoting.js'
import { reservedPrefix } from './reserved-prefix.js'

/** Followed by a topic's name, it is the key whose permissions are those of the topic. */
export const topicsFolder: string = `${reservedPrefix}topics/`

/** Of a topic that is created without a count. A smaller cluster holds one replica per voter. */
export const defaultReplicationFactor = 3

const maxNameLength = 249

/** Applies Kafka's naming rules. Returns undefined for a valid name. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'a topic name is required'
  if (name.length > maxNameLength) {
    return `the topic name is too long: the limit is ${maxNameLength} characters`
  }
  if (/^[A-Za-z0-9._-]+$/.test(name) && name !== '.' && name !== '..') return undefined
  return `invalid topic name ${quote(name)}: use letters, digits, ".", "_" or "-"`
}

const maxNamedRanges = 100

/** Lists partitions that are given as `TOPIC/NUMBER`, with consecutive ones as a range: `orders/0-2, jobs/4`. */
export function namePartitions(partitions: readonly string[]): string {
  const ranges: { topic: string; first: number; last: number }[] = []
  const parsed = partitions
    .map((each) => each.split('/'))
    .map(([topic = '', at]) => ({ topic, at: Number(at) }))
  parsed.sort((a, b) => (a.topic === b.topic ? a.at - b.at : a.topic < b.topic ? -1 : 1))
  for (const { topic, at } of parsed) {
    const range = ranges.at(-1)
    if (range?.topic === topic && range.last + 1 === at) range.last = at
    else ranges.push({ topic, first: at, last: at })
  }
  const more = ranges
    .splice(maxNamedRanges)
    .reduce((sum, { first, last }) => sum + last - first + 1, 0)
  const names = ranges.map(
    ({ topic, first, last }) => `${topic}/${first}${last > first ? `-${last}` : ''}`,
  )
  return [...names, ...(more > 0 ? [`and ${more} more`] : [])].join(', ')
}
