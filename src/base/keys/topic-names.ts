import { quote } from '../encoding/quoting.js'
import { reservedPrefix } from './reserved-prefix.js'

/** Followed by a topic's name, it is the key whose permissions are those of the topic. */
export const topicsFolder: string = `${reservedPrefix}topics/`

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
