import type { KeyProblem } from './key-problems.js'

interface Leaf<T> {
  readonly key: string
  readonly value: T
}

export type KeyTree<T> = Map<string, KeyTree<T> | Leaf<T>>

export const maxKeyDepth = 64

/** Splits keys at `/`. A key that does not fit is reported and left out. */
export function nestKeys<T>(leaves: Iterable<readonly [key: string, value: T]>): {
  tree: KeyTree<T>
  problems: KeyProblem[]
} {
  const tree: KeyTree<T> = new Map()
  const problems: KeyProblem[] = []
  for (const [key, value] of leaves) {
    const problem = insert(tree, { key, value })
    if (problem !== undefined) problems.push(problem)
  }
  return { tree, problems }
}

function insert<T>(root: KeyTree<T>, leaf: Leaf<T>): KeyProblem | undefined {
  const { key } = leaf
  const names = key.split('/', maxKeyDepth + 1)
  if (names.length > maxKeyDepth) {
    return { keys: [key], reason: `nesting exceeds the limit of ${maxKeyDepth} levels` }
  }
  if (names.includes('')) {
    return { keys: [key], reason: 'a name after the prefix or next to a "/" is empty' }
  }
  const conflict = (other: string) => ({
    keys: [key, other].sort(),
    reason: 'a key cannot have both a value and keys below it',
  })
  const last = names.pop() ?? ''
  let parent = root
  for (const name of names) {
    const child: KeyTree<T> | Leaf<T> = parent.get(name) ?? new Map()
    if ('key' in child) return conflict(child.key)
    parent.set(name, child)
    parent = child
  }
  let other = parent.get(last)
  while (other !== undefined && !('key' in other)) other = other.values().next().value
  if (other !== undefined && other.key !== key) return conflict(other.key)
  parent.set(last, leaf)
  return undefined
}

/** Converts a tree to plain objects, in which `__proto__` is an ordinary property. */
export function toObject(tree: KeyTree<unknown>): Record<string, unknown> {
  return Object.fromEntries(
    [...tree].map(([name, child]) => [name, 'key' in child ? child.value : toObject(child)]),
  )
}
