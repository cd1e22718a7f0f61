import type { ByteString } from '../../base/encoding/bytes.js'
import type { Event } from '../../wire/index.js'

/** Sorts after every key. Used as the end of unbounded intervals. */
export const afterAllKeys: ByteString = '\u0100'

/** New groups are sorted into a tree when there are this many. */
const maxNewGroups = 32
/** A revision may match this many groups, and {@link matchesPerEvent} more for each of its events. */
const maxMatches = 1024
const matchesPerEvent = 16

/** The keys in [start, end), or only `start` if `end` is undefined. */
export interface KeyInterval {
  readonly start: ByteString
  readonly end: ByteString | undefined
}

/** All members with the same interval, and the events in it. */
export interface Matched<Member> {
  readonly members: ReadonlySet<Member>
  readonly events: readonly Event[]
}

/** All members with the same interval. `start` and `end` are equal if it is a single key. */
export interface Group<Member> {
  readonly start: ByteString
  readonly end: ByteString
  readonly members: Set<Member>
  /** Used by {@link IntervalIndex.match} only. */
  events: Event[]
}

/**
 * Finds the members whose interval contains a key. Members with the same interval form a group. Single keys are looked up
 * in a map, and other intervals in a tree.
 */
export class IntervalIndex<Member extends { readonly interval: KeyInterval }> {
  readonly #keys = new Map<ByteString, Group<Member>>()
  readonly #ranges = new Map<ByteString, Group<Member>>()
  readonly #tree = new IntervalTree<Member>()
  #count = 0

  get size(): number {
    return this.#count
  }

  *members(): Iterable<Member> {
    for (const group of this.#keys.values()) yield* group.members
    for (const group of this.#ranges.values()) yield* group.members
  }

  /** Returns all members with the same interval. It is the same set for each of them. */
  groupOf(member: Member): ReadonlySet<Member> | undefined {
    const { start, end } = member.interval
    const group =
      end === undefined ? this.#keys.get(start) : this.#ranges.get(rangeName(start, end))
    return group?.members
  }

  /** Do not add a member twice. */
  add(member: Member): void {
    const { start, end } = member.interval
    if (end === undefined) this.#addToKey(start, member)
    else this.#addToRange(start, end, member)
    this.#count++
  }

  /** Does nothing if the member is not in the index. */
  delete(member: Member): void {
    const { start, end } = member.interval
    const groups = end === undefined ? this.#keys : this.#ranges
    const name = end === undefined ? start : rangeName(start, end)
    const group = groups.get(name)
    if (!group?.members.delete(member)) return
    this.#count--
    if (group.members.size > 0) return
    groups.delete(name)
    if (end !== undefined) this.#tree.groupEmptied()
  }

  /**
   * Returns the groups whose interval contains the key of an event, each with its events in order.
   * Overlapping intervals multiply the events. If they do so too much, the groups that have matched
   * so far go to `evict` instead, which should delete their members.
   */
  match(
    events: readonly Event[],
    evict?: (members: ReadonlySet<Member>) => void,
  ): readonly Matched<Member>[] {
    const touched: Group<Member>[] = []
    if (this.#count === 0) return touched
    const found: Group<Member>[] = []
    let matches = 0
    for (const event of events) {
      for (const group of this.groupsOf(event.kv.byteKey, found)) {
        if (group.events.length === 0) touched.push(group)
        group.events.push(event)
      }
      matches += found.length
      found.length = 0
      if (evict === undefined || matches <= maxMatches + matchesPerEvent * events.length) continue
      for (const group of touched.splice(0)) evict(takeEvents(group).members)
      matches = 0
    }
    return touched.map(takeEvents)
  }

  /** Returns the groups whose interval contains the key. */
  groupsOf(key: ByteString, found: Group<Member>[] = []): readonly Group<Member>[] {
    const exact = this.#keys.get(key)
    if (exact !== undefined) found.push(exact)
    if (this.#ranges.size > 0) this.#tree.collect(key, found)
    return found
  }

  #addToKey(key: ByteString, member: Member): void {
    const known = this.#keys.get(key)
    if (known === undefined) this.#keys.set(key, newGroup(key, key, member))
    else known.members.add(member)
  }

  #addToRange(start: ByteString, end: ByteString, member: Member): void {
    const name = rangeName(start, end)
    const known = this.#ranges.get(name)
    if (known !== undefined) {
      known.members.add(member)
      return
    }
    const group = newGroup(start, end, member)
    this.#ranges.set(name, group)
    this.#tree.add(group)
  }
}

function newGroup<Member>(start: ByteString, end: ByteString, member: Member): Group<Member> {
  return { start, end, members: new Set([member]), events: [] }
}

export function rangeName(start: ByteString, end: ByteString): string {
  return `${start.length}:${start}${end}`
}

function takeEvents<Member>(group: Group<Member>): Matched<Member> {
  const events = group.events
  group.events = []
  return { members: group.members, events }
}

/**
 * Finds the groups whose interval contains a key. New groups go in a short list, and then into
 * immutable trees. A tree is merged with the next one until it is more than twice as large, so each
 * group is merged O(log n) times and a lookup searches O(log n) trees. Empty groups are skipped
 * until they are merged away.
 */
export class IntervalTree<Member> {
  /** Largest first. */
  readonly #trees: SortedTree<Member>[] = []
  #newGroups: Group<Member>[] = []
  /** Groups with members. */
  #size = 0
  #emptiedGroups = 0

  /** The group must have a member. */
  add(group: Group<Member>): void {
    this.#size++
    this.#newGroups.push(group)
    if (this.#newGroups.length < maxNewGroups) return
    let from = this.#trees.length
    for (let merged = maxNewGroups; from > 0; from--) {
      const { length } = (this.#trees[from - 1] as SortedTree<Member>).groups
      if (length > 2 * merged) break
      merged += length
    }
    this.#merge(from)
  }

  /** Call when a group loses its last member. The group must not be reused. */
  groupEmptied(): void {
    this.#size--
    if (++this.#emptiedGroups <= this.#size + maxNewGroups) return
    this.#emptiedGroups = 0
    this.#merge(0)
  }

  /** Appends the groups whose interval contains `key` to `found`. */
  collect(key: ByteString, found: Group<Member>[]): void {
    for (const tree of this.#trees) tree.collect(key, found)
    for (const group of this.#newGroups) {
      if (group.start <= key && key < group.end && group.members.size > 0) found.push(group)
    }
  }

  /** Replaces the new groups and the trees from index `from` on with one tree. */
  #merge(from: number): void {
    const lists = this.#trees.splice(from).map(({ groups }) => groups)
    const groups = this.#newGroups.concat(...lists).filter(({ members }) => members.size > 0)
    this.#newGroups = []
    if (groups.length > 0) this.#trees.push(new SortedTree(groups))
  }
}

/**
 * An augmented interval tree with logarithmic lookup, stored as an array sorted by interval start.
 * The middle of each slice is its subtree's root.
 */
class SortedTree<Member> {
  readonly groups: readonly Group<Member>[]
  /** The maximum interval end in each subtree, indexed by its root. */
  readonly #highestEnds: ByteString[]

  /** Sorts `groups` in place, which is fast for concatenated sorted runs. */
  constructor(groups: Group<Member>[]) {
    this.groups = groups.sort((left, right) => compareKeys(left.start, right.start))
    this.#highestEnds = new Array<ByteString>(groups.length)
    this.#setHighestEnds(0, groups.length)
  }

  collect(key: ByteString, found: Group<Member>[]): void {
    this.#collectBetween(0, this.groups.length, key, found)
  }

  #collectBetween(low: number, high: number, key: ByteString, found: Group<Member>[]): void {
    if (low >= high) return
    const middle = (low + high) >>> 1
    if ((this.#highestEnds[middle] as ByteString) <= key) return
    this.#collectBetween(low, middle, key, found)
    const group = this.groups[middle] as Group<Member>
    if (group.start > key) return
    if (key < group.end && group.members.size > 0) found.push(group)
    this.#collectBetween(middle + 1, high, key, found)
  }

  /** Returns the highest end between the indexes `low` and `high`. */
  #setHighestEnds(low: number, high: number): ByteString {
    if (low >= high) return ''
    const middle = (low + high) >>> 1
    const before = this.#setHighestEnds(low, middle)
    const after = this.#setHighestEnds(middle + 1, high)
    let highest = (this.groups[middle] as Group<Member>).end
    if (before > highest) highest = before
    if (after > highest) highest = after
    this.#highestEnds[middle] = highest
    return highest
  }
}

export function compareKeys(left: ByteString, right: ByteString): number {
  if (left === right) return 0
  return left < right ? -1 : 1
}
