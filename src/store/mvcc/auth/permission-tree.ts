import type { KeyRange } from '../key-set.js'

/** A range whose end is before its start. It contains no keys. */
export interface ReversedRange extends KeyRange {
  readonly end: NonNullable<KeyRange['end']>
}

export function isReversed(range: KeyRange): range is ReversedRange {
  return range.end !== undefined && range.end < range.start
}

interface Node {
  readonly range: KeyRange
  /** Left and right. */
  readonly children: [Node | undefined, Node | undefined]
  isRed: boolean
}

type Side = 0 | 1

/**
 * Decides whether etcd permits a reversed range. etcd searches a red-black interval tree for a permission that contains the
 * range's start, and abandons a subtree whose root begins at or after the range's end. For a reversed range that can hide
 * the match, so the result depends on the tree's shape. This builds the same shape: the textbook insertion, in etcd's order.
 */
export class PermissionTree {
  #root: Node | undefined

  /** `ranges`: by role name, and by key within a role. */
  constructor(ranges: readonly KeyRange[]) {
    for (const range of ranges) {
      this.#root = insert(this.#root, range)
      this.#root.isRed = false
    }
  }

  permits(range: ReversedRange): boolean {
    return search(this.#root, range)
  }
}

function search(node: Node | undefined, wanted: ReversedRange): boolean {
  if (node === undefined) return false
  const { start, end } = node.range
  const [left, right] = node.children
  if (wanted.start < start) return search(left, wanted)
  if (end === undefined || wanted.start < end) return true
  return start < wanted.end && (search(left, wanted) || search(right, wanted))
}

/** Returns the subtree's new root. */
function insert(node: Node | undefined, range: KeyRange): Node {
  if (node === undefined) return { range, children: [undefined, undefined], isRed: true }
  const side = sortsBefore(range, node.range) ? 0 : 1
  const child = insert(node.children[side], range)
  node.children[side] = child
  if (!child.isRed || !child.children.some((each) => each?.isRed)) return node

  node.isRed = true
  const sibling = node.children[opposite(side)]
  if (sibling?.isRed) {
    child.isRed = false
    sibling.isRed = false
    return node
  }
  if (child.children[opposite(side)]?.isRed) node.children[side] = raise(child, opposite(side))
  const top = raise(node, side)
  top.isRed = false
  return top
}

/** Rotates the child on `side` into the place of `node`, and returns it. */
function raise(node: Node, side: Side): Node {
  const child = node.children[side] as Node
  node.children[side] = child.children[opposite(side)]
  child.children[opposite(side)] = node
  return child
}

function opposite(side: Side): Side {
  return side === 0 ? 1 : 0
}

function sortsBefore(range: KeyRange, other: KeyRange): boolean {
  if (range.start !== other.start) return range.start < other.start
  return range.end !== undefined && (other.end === undefined || range.end < other.end)
}
