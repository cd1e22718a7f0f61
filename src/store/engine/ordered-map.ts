import type { ByteString } from '../../base/encoding/bytes.js'
import type { Row } from './engine.js'

/** Maximum entries per node. 16 and 64 were both slower for random writes. */
const maxEntries = 32
const minEntries = maxEntries / 4
/**
 * Entries kept in a node that splits on append, so that sequential inserts leave nodes nearly full.
 */
const appendSplit = maxEntries - 2

/**
 * A node of the B+tree. A leaf holds rows, in `keys` and `values`. A branch holds `children`, and in `keys` the lowest
 * key of every child but the first.
 */
interface TreeNode {
  readonly owner: object
  readonly keys: ByteString[]
  readonly values: (Buffer | undefined)[]
  readonly children: TreeNode[] | undefined
}

interface Split {
  readonly separator: ByteString
  readonly right: TreeNode
}

/** The most recently written leaf and its key range [low, high). */
interface LastLeaf {
  leaf: TreeNode
  low: ByteString
  high: ByteString | undefined
}

/** Sentinel for no cached leaf. No map owns it, so it never matches. */
const noLeaf = leafNode({}, [], [])

/**
 * An ordered map from byte strings to values, as a copy-on-write B+tree. A value can be `undefined`, which means that
 * the row is deleted. {@link snapshot} takes constant time: both maps share their nodes, and the next write copies
 * the nodes that it changes.
 */
export class OrderedMap {
  #root: TreeNode
  /** Nodes with this owner belong to this map alone. All others are shared with snapshots and never change. */
  #owner: object = {}
  #size = 0
  #byteCount = 0
  /** Lets sequential writes skip the search from the root. */
  readonly #last: LastLeaf

  constructor() {
    this.#root = leafNode(this.#owner, [], [])
    this.#last = { leaf: this.#root, low: '', high: undefined }
  }

  /** The number of rows, including those whose value is `undefined`. */
  get size(): number {
    return this.#size
  }

  /** Total size of keys and values. */
  get byteCount(): number {
    return this.#byteCount
  }

  /** Returns the value, or `absent` if there is no such row. */
  get<A>(key: ByteString, absent: A): Buffer | undefined | A {
    let node = this.#root
    while (node.children !== undefined) {
      node = node.children[upperBound(node.keys, key)] as TreeNode
    }
    const index = lowerBound(node.keys, key)
    return node.keys[index] === key ? node.values[index] : absent
  }

  set(key: ByteString, value: Buffer | undefined): void {
    if (this.#belongsToLast(key)) {
      this.#setInLeaf(this.#last.leaf, key, value)
      return
    }
    const root = this.#writable(this.#root)
    this.#root = root
    this.#last.low = ''
    this.#last.high = undefined
    const split = this.#insert(root, key, value)
    if (split === undefined) return
    this.#root = branchNode(this.#owner, [split.separator], [root, split.right])
  }

  /** Returns whether there was such a row. */
  delete(key: ByteString): boolean {
    if (this.get(key, null) === null) return false
    this.#last.leaf = noLeaf
    let root = this.#writable(this.#root)
    this.#remove(root, key)
    while (root.children !== undefined && root.children.length === 1) {
      root = root.children[0] as TreeNode
    }
    this.#root = root
    return true
  }

  /** Returns a copy of the map. Later writes to one do not change the other. */
  snapshot(): OrderedMap {
    const copy = new OrderedMap()
    copy.#root = this.#root
    copy.#size = this.#size
    copy.#byteCount = this.#byteCount
    copy.#last.leaf = noLeaf
    this.#owner = {}
    return copy
  }

  /** Iterates over the rows in [gte, lt). The map must not change while the cursor is in use. */
  cursor(gte: ByteString, lt: ByteString | undefined): OrderedMapCursor {
    return new OrderedMapCursor(this.#root, gte, lt)
  }

  #writable(node: TreeNode): TreeNode {
    if (node.owner === this.#owner) return node
    const keys = node.keys.slice()
    return node.children === undefined
      ? leafNode(this.#owner, keys, node.values.slice())
      : branchNode(this.#owner, keys, node.children.slice())
  }

  /** Returns the child at `index`, copying it first if it is shared. */
  #writableChild(children: TreeNode[], index: number): TreeNode {
    const child = children[index] as TreeNode
    if (child.owner === this.#owner) return child
    const copy = this.#writable(child)
    children[index] = copy
    return copy
  }

  /** Whether the key belongs in the cached leaf and fits there. */
  #belongsToLast(key: ByteString): boolean {
    const { leaf, low, high } = this.#last
    if (leaf.owner !== this.#owner || leaf.keys.length >= maxEntries) return false
    return key >= low && (high === undefined || key < high)
  }

  #insert(node: TreeNode, key: ByteString, value: Buffer | undefined): Split | undefined {
    if (node.children === undefined) return this.#insertIntoLeaf(node, key, value)
    const index = upperBound(node.keys, key)
    this.#last.low = node.keys[index - 1] ?? this.#last.low
    this.#last.high = node.keys[index] ?? this.#last.high
    const split = this.#insert(this.#writableChild(node.children, index), key, value)
    if (split === undefined) return undefined
    node.keys.splice(index, 0, split.separator)
    node.children.splice(index + 1, 0, split.right)
    if (node.children.length <= maxEntries) return undefined
    return this.#split(node, index + 2 === node.children.length ? appendSplit : maxEntries / 2)
  }

  #insertIntoLeaf(leaf: TreeNode, key: ByteString, value: Buffer | undefined): Split | undefined {
    const last = this.#last
    last.leaf = leaf
    const index = this.#setInLeaf(leaf, key, value)
    if (leaf.keys.length <= maxEntries) return undefined
    const split = this.#split(leaf, index + 1 === leaf.keys.length ? appendSplit : maxEntries / 2)
    if (key < split.separator) last.high = split.separator
    else {
      last.leaf = split.right
      last.low = split.separator
    }
    return split
  }

  /** Returns the index of the key in the leaf. */
  #setInLeaf(leaf: TreeNode, key: ByteString, value: Buffer | undefined): number {
    const { keys, values } = leaf
    const { length } = keys
    const isLast = length > 0 && (keys[length - 1] as ByteString) < key
    const index = isLast ? length : lowerBound(keys, key)
    const valueBytes = value === undefined ? 0 : value.length
    if (keys[index] === key) {
      this.#byteCount += valueBytes - (values[index]?.length ?? 0)
      values[index] = value
      return index
    }
    this.#size++
    this.#byteCount += key.length + valueBytes
    if (index === length) {
      keys.push(key)
      values.push(value)
    } else {
      insertAt(keys, index, key)
      insertAt(values, index, value)
    }
    return index
  }

  /** Moves all entries after the first `kept` into a new node. */
  #split(node: TreeNode, kept: number): Split {
    if (node.children === undefined) {
      const keys = node.keys.splice(kept)
      const right = leafNode(this.#owner, keys, node.values.splice(kept))
      return { separator: keys[0] as ByteString, right }
    }
    const keys = node.keys.splice(kept)
    const separator = node.keys.pop() as ByteString
    return { separator, right: branchNode(this.#owner, keys, node.children.splice(kept)) }
  }

  #remove(node: TreeNode, key: ByteString): void {
    if (node.children === undefined) {
      const index = lowerBound(node.keys, key)
      const [value] = node.values.splice(index, 1)
      node.keys.splice(index, 1)
      this.#size--
      this.#byteCount -= key.length + (value?.length ?? 0)
      return
    }
    const index = upperBound(node.keys, key)
    const child = this.#writableChild(node.children, index)
    this.#remove(child, key)
    const entries = child.children?.length ?? child.keys.length
    if (entries < minEntries && node.children.length > 1) {
      this.#rebalance(node, node.children, index === 0 ? 0 : index - 1)
    }
  }

  /**
   * Merges the children at `index` and `index + 1`, or splits their entries evenly if they do not
   * fit in one node.
   */
  #rebalance(node: TreeNode, children: TreeNode[], index: number): void {
    const left = this.#writableChild(children, index)
    const right = children[index + 1] as TreeNode
    if (left.children === undefined || right.children === undefined) {
      left.keys.push(...right.keys)
      left.values.push(...right.values)
    } else {
      left.keys.push(node.keys[index] as ByteString, ...right.keys)
      left.children.push(...right.children)
    }
    node.keys.splice(index, 1)
    children.splice(index + 1, 1)
    const entries = left.children?.length ?? left.keys.length
    if (entries <= maxEntries) return
    const split = this.#split(left, entries >>> 1)
    node.keys.splice(index, 0, split.separator)
    children.splice(index + 1, 0, split.right)
  }
}

/** Avoids `splice`, which allocates an array for the removed items. */
function insertAt<Item>(items: Item[], index: number, item: Item): void {
  items.push(item)
  for (let at = items.length - 1; at > index; at--) items[at] = items[at - 1] as Item
  items[index] = item
}

/** A cursor over a range of an ordered map. */
export class OrderedMapCursor {
  /** Undefined at the end of the range. */
  key: ByteString | undefined
  /** Undefined if the row is deleted. */
  value: Buffer | undefined

  /** Exclusive end of the range. */
  readonly #end: ByteString | undefined
  /** The branches from the root to the leaf, and in `#taken` the index of the child in each. */
  readonly #branches: TreeNode[] = []
  readonly #taken: number[] = []
  #leaf: TreeNode
  #index = 0

  constructor(root: TreeNode, gte: ByteString, lt: ByteString | undefined) {
    this.#end = lt
    this.#leaf = this.#descend(root, gte)
    this.#index = lowerBound(this.#leaf.keys, gte)
    this.#settle()
  }

  advance(): void {
    this.#index++
    this.#settle()
  }

  /** Returns the next rows that are not deleted, at most `limit`. */
  take(limit: number): Row[] {
    const rows: Row[] = []
    while (this.key !== undefined && rows.length < limit) {
      if (this.value !== undefined) rows.push({ key: this.key, value: this.value })
      this.advance()
    }
    return rows
  }

  /** Finds the leaf for a key. */
  #descend(from: TreeNode, key: ByteString): TreeNode {
    let node = from
    while (node.children !== undefined) {
      const index = upperBound(node.keys, key)
      this.#branches.push(node)
      this.#taken.push(index)
      node = node.children[index] as TreeNode
    }
    return node
  }

  /** Sets `key` and `value` to those of the current row. */
  #settle(): void {
    while (this.#index >= this.#leaf.keys.length) {
      if (this.#nextLeaf()) continue
      this.key = undefined
      this.value = undefined
      return
    }
    const key = this.#leaf.keys[this.#index] as ByteString
    const within = this.#end === undefined || key < this.#end
    this.key = within ? key : undefined
    this.value = within ? this.#leaf.values[this.#index] : undefined
  }

  #nextLeaf(): boolean {
    for (let depth = this.#branches.length - 1; depth >= 0; depth--) {
      const branch = this.#branches[depth] as TreeNode
      const taken = (this.#taken[depth] as number) + 1
      const child = branch.children?.[taken]
      if (child === undefined) continue
      this.#branches.length = depth + 1
      this.#taken.length = depth + 1
      this.#taken[depth] = taken
      this.#leaf = this.#firstLeaf(child)
      this.#index = 0
      return true
    }
    return false
  }

  /** Finds the first leaf below `from`. */
  #firstLeaf(from: TreeNode): TreeNode {
    let node = from
    while (node.children !== undefined) {
      this.#branches.push(node)
      this.#taken.push(0)
      node = node.children[0] as TreeNode
    }
    return node
  }
}

const noValues: (Buffer | undefined)[] = []

function leafNode(owner: object, keys: ByteString[], values: (Buffer | undefined)[]): TreeNode {
  return { owner, keys, values, children: undefined }
}

function branchNode(owner: object, keys: ByteString[], children: TreeNode[]): TreeNode {
  return { owner, keys, values: noValues, children }
}

/** The index of the first key greater than or equal to `key`. */
function lowerBound(keys: readonly ByteString[], key: ByteString): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as ByteString) < key) low = middle + 1
    else high = middle
  }
  return low
}

/** The index of the first key above `key`. */
function upperBound(keys: readonly ByteString[], key: ByteString): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (key < (keys[middle] as ByteString)) high = middle
    else low = middle + 1
  }
  return low
}
