import { quote } from '../../base/encoding/quoting.js'

export interface KeyProblem {
  /** Relative to the prefix. */
  readonly keys: readonly string[]
  readonly reason: string
}

const maxListed = 10

/** Returns one message, in which keys with the same reason are listed together. */
export function describeProblems(problems: readonly KeyProblem[], prefix = ''): string {
  const byReason = new Map<string, Set<string>>()
  for (const { keys, reason } of problems) {
    const group = byReason.get(reason) ?? new Set()
    for (const key of keys) group.add(key)
    byReason.set(reason, group)
  }
  const describe = ([reason, keys]: [string, Set<string>]) =>
    `${listed([...keys], (key) => quote(prefix + key), ', ')}: ${reason}`
  return listed([...byReason], describe, '; ')
}

function listed<T>(items: readonly T[], show: (item: T) => string, separator: string): string {
  const rest = items.length > maxListed ? ` and ${items.length - maxListed} more` : ''
  return items.slice(0, maxListed).map(show).join(separator) + rest
}
