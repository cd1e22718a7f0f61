// A topic has the permissions of one key. As a prefix, that key would also cover other topics.

import { quote } from '../../../base/encoding/quoting.js'
import { offsetsFolder } from '../../../domain/keys/consumer-offsets.js'
import { topicNameProblem, topicsFolder } from '../../../domain/keys/topic-names.js'
import { type Permission, PermissionType } from '../../../wire/index.js'
import { printedCommand } from '../../output/printed-command.js'

/** Returns the topic whose key this is, if any. */
export function topicOf(key: string): string | undefined {
  const name = key.slice(topicsFolder.length)
  return key.startsWith(topicsFolder) && topicNameProblem(name) === undefined ? name : undefined
}

/** Narrows the permission for a prefix that is a topic's key to that key. */
export function narrowToTopic(permission: Permission): Permission {
  if (topicOf(`${permission.key}`) === undefined) return permission
  return { ...permission, rangeEnd: Buffer.alloc(0) }
}

/** Returns what to write instead of a prefix that is in the topics' folder, but names no topic. */
export function topicAdvice(prefix: string): string | undefined {
  if (!prefix.startsWith(topicsFolder) || topicOf(prefix) !== undefined) return undefined
  const name = prefix.slice(topicsFolder.length).replace(/\/?\**$/, '')
  if (name === '') return undefined
  return topicNameProblem(name) ?? `for the topic ${quote(name)}, use ${quote(topicsFolder + name)}`
}

/** Says where the wanted permissions, together with those held, allow more or less than it seems. */
export function topicNotes(
  user: string,
  wanted: readonly Permission[],
  held: readonly Permission[],
  endpoints: string | undefined,
): string[] {
  const all = [...wanted, ...held]
  return wanted.flatMap(({ key }) => {
    const topic = topicOf(`${key}`)
    const advice = topicAdvice(`${key}`)
    if (advice !== undefined) return `warning: ${quote(`${key}`)} covers no topic; ${advice}`
    if (topic === undefined) return []
    const prefixes = all.filter((each) => each.key.equals(key) && each.rangeEnd.length > 0)
    // Adding never takes write access away.
    const prefix = prefixes.find(({ permType }) => permType !== PermissionType.READ) ?? prefixes[0]
    if (prefix !== undefined) return prefixWarning(user, prefix, topic, endpoints)
    if (all.some((each) => storesOffsets(each, topic))) return []
    return `to store offsets, a consumer with a name also needs --write ${offsetsFolder}${topic}/`
  })
}

function prefixWarning(
  user: string,
  { key, permType }: Permission,
  topic: string,
  endpoints: string | undefined,
): string {
  const flag = permType === PermissionType.READ ? '--read' : '--write'
  const command = (name: string): string =>
    printedCommand(name, [user], [flag, `${key}`], endpoints)
  return (
    `warning: the user has access to every topic whose name starts with ${quote(topic)}; ` +
    `for that topic alone, run: ${command('user remove')} && ${command('user add')}`
  )
}

/** The offsets can be in any namespace, and a grant can be for one consumer's key. */
function storesOffsets({ key, permType }: Permission, topic: string): boolean {
  const isOffsets = `${key}`.endsWith(offsetsFolder) || key.includes(`${offsetsFolder}${topic}/`)
  return isOffsets && permType === PermissionType.READWRITE
}
