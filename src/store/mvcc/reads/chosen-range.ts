import {
  type EncodedKeyValues,
  KeyValue,
  keyValuesIn,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { runSteps, type Steps } from '../steps.js'
import {
  bytesPerTurn,
  factsOf,
  type KeyReader,
  keyOverheadBytes,
  otherWork,
  readKeys,
  readRecords,
  type Take,
  walkKeys,
} from './key-reader.js'
import type { Scratch } from './scratch.js'
import { sortInTurns } from './sort.js'

/** A range request at the revision that it reads. */
export interface Choice {
  readonly request: RangeRequest
  readonly span: KeySpan
  readonly revision: number
  readonly scratch: Scratch
}

/** A key that was found in the index, and the number that it is sorted by. */
interface Ranked {
  readonly record: number
  readonly rank: number
}

type Chosen = Steps<{ chosen: EncodedKeyValues | readonly KeyValue[]; more: boolean }>

/** Estimated memory of a {@link Ranked}. */
const rankedBytes = 48

export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  )
}

/** Whether a range has revision filters or a sort target other than the key. */
export function isChosen(request: RangeRequest): boolean {
  return isFiltered(request) || request.sortTarget !== SortTarget.KEY
}

export function passesFilters(
  { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision }: RangeRequest,
  { modRevision, createRevision }: Pick<KeyValue, 'modRevision' | 'createRevision'>,
): boolean {
  return (
    (maxModRevision === 0 || modRevision <= maxModRevision) &&
    (minModRevision === 0 || modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || createRevision >= minCreateRevision)
  )
}

/**
 * Executes a range that {@link isChosen}. Its memory grows with the keys that it returns, not with
 * those that it scans. Only a sort by value reads the rows of other current keys.
 */
export function chosenRange(reader: KeyReader, choice: Choice): Chosen {
  const isByValue = choice.request.sortTarget === SortTarget.VALUE
  return isByValue ? chooseByValue(reader, choice) : chooseInIndex(reader, choice)
}

function* chooseInIndex(reader: KeyReader, choice: Choice): Chosen {
  const { request, revision, scratch } = choice
  const best = new Best<Ranked>(reader, choice, {
    compare: (left, right) => left.rank - right.rank,
    bytesOf: () => rankedBytes,
  })
  const rankOf = ranking(request.sortTarget)
  let position = 0
  yield* best.scan((span, take) =>
    walkKeys(reader, span, take, (record, version) => {
      const facts = factsOf(reader, record, version)
      if (!passesFilters(request, facts)) return
      const ranked = { record, rank: rankOf(facts) ?? position++ }
      if (best.wants(ranked)) best.add(ranked)
    }),
  )
  const records = best.items.map(({ record }) => record)
  const chosen = yield* readRecords(reader, records, revision, request.keysOnly)
  scratch.shrinkTo(0)
  return { chosen, more: best.more }
}

/** The rank is undefined if keys keep their order. */
function ranking(target: number): (facts: ReturnType<typeof factsOf>) => number | undefined {
  if (target === SortTarget.VERSION) return ({ version }) => version
  if (target === SortTarget.CREATE) return ({ createRevision }) => createRevision
  if (target === SortTarget.MOD) return ({ modRevision }) => modRevision
  return () => undefined
}

function* chooseByValue(reader: KeyReader, choice: Choice): Chosen {
  const { request, scratch } = choice
  const bytesOf = ({ encoded }: KeyValue): number => encoded.length + keyOverheadBytes
  const best = new Best<KeyValue>(reader, choice, {
    compare: (left, right) => left.compareValue(right),
    bytesOf,
  })
  yield* best.scan(function* (span, take) {
    const chunk = { ...take, maxBytes: bytesPerTurn, share: scratch }
    const { keyValues, rest } = yield* readKeys(reader, span, chunk)
    for (const keyValue of keyValuesIn(keyValues.fields)) {
      // A copy, so that it does not retain its chunk.
      if (passesFilters(request, keyValue) && best.wants(keyValue))
        best.add(KeyValue.fromEncoded(Buffer.from(keyValue.encoded)))
    }
    return rest
  })
  const chosen = request.keysOnly ? best.items.map((each) => each.withoutValue()) : best.items
  scratch.handOver(chosen.reduce((sum, each) => sum + bytesOf(each), 0))
  return { chosen, more: best.more }
}

interface Order<Item> {
  /** Ascending. */
  readonly compare: (left: Item, right: Item) => number
  readonly bytesOf: (item: Item) => number
}

/** Keeps the first `limit` items in a request's order. Equal items stay in key order. */
class Best<Item extends object> {
  items: Item[] = []
  /** Whether the limit has cut off an item. */
  more = false
  readonly #reader: KeyReader
  readonly #choice: Choice
  readonly #order: Order<Item>
  /** Positive if `left` comes after `right` in the response. */
  readonly #compare: (left: Item, right: Item) => number
  /** The last item within the limit, once the limit has cut off another. */
  #worst: Item | undefined
  #bytes = 0

  constructor(reader: KeyReader, choice: Choice, order: Order<Item>) {
    this.#reader = reader
    this.#choice = choice
    this.#order = order
    const isDescending = choice.request.sortOrder === SortOrder.DESCEND
    this.#compare = isDescending ? (left, right) => order.compare(right, left) : order.compare
  }

  /** Whether the item can still be within the limit. Most cannot, so they are never sorted. */
  wants(item: Item): boolean {
    return this.#worst === undefined || this.#compare(item, this.#worst) < 0
  }

  add(item: Item): void {
    const bytes = this.#order.bytesOf(item)
    this.#choice.scratch.take(bytes)
    this.#bytes += bytes
    this.items.push(item)
  }

  /** `read` adds the items of one chunk, and returns the remainder of the span. */
  *scan(read: (span: KeySpan, take: Take) => Steps<KeySpan | undefined>): Steps<void> {
    const { request, span, revision, scratch } = this.#choice
    const sample = takeForUnorderedSort(request)
    const end = sample ?? Number.POSITIVE_INFINITY
    for (let rest: KeySpan | undefined = span; rest !== undefined;) {
      const limit = Math.min(this.#reader.keysPerTurn, end - this.items.length)
      rest = yield* read(rest, { revision, limit })
      scratch.shrinkTo(this.#bytes)
      if (rest === undefined || this.items.length === end) break
      const isFull = request.limit > 0 && this.items.length > 2 * request.limit
      if (isFull) yield* this.#trim()
      yield* otherWork(this.#reader)
    }
    yield* this.#trim()
  }

  *#trim(): Steps<void> {
    const { request, scratch } = this.#choice
    const { bytesOf } = this.#order
    const sorted = yield* sortInTurns(this.items, this.#compare, async () => {
      await runSteps(otherWork(this.#reader))
    })
    this.items = sorted.slice(0, request.limit > 0 ? request.limit : undefined)
    if (this.items.length === sorted.length) return
    this.more = true
    this.#worst = this.items.at(-1)
    this.#bytes = this.items.reduce((sum, item) => sum + bytesOf(item), 0)
    scratch.shrinkTo(this.#bytes)
  }
}

/**
 * With a sort target but no sort order, etcd sorts only the first limit + 1 keys. Clients can
 * observe this, so we match it.
 */
function takeForUnorderedSort(request: RangeRequest): number | undefined {
  const unordered = request.sortOrder === SortOrder.NONE && request.sortTarget !== SortTarget.KEY
  return unordered && request.limit > 0 && !isFiltered(request) ? request.limit + 1 : undefined
}
