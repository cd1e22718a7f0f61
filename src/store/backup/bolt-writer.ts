import { emptyBuffer } from '../../base/encoding/bytes.js'
import { invariant } from '../../base/errors/errors.js'
import {
  branchFlag,
  bucketElementFlag,
  bucketHeaderBytes,
  elementBytes,
  encodeMetaPages,
  freelistFlag,
  leafFlag,
  pageBytes,
  pageHeaderBytes,
  writePageHeader,
  writeUInt64,
} from './bolt-pages.js'

export interface BoltRow {
  readonly key: Buffer
  readonly value: Buffer
}

/** A bucket's rows must be sorted and have unique keys. */
export interface BoltBucket {
  readonly name: string
  readonly rows: AsyncIterable<readonly BoltRow[]> | Iterable<readonly BoltRow[]>
  readonly most: RowLimits
}

/** Upper bounds on a bucket's contents. Tighter bounds leave fewer free pages. */
export interface RowLimits {
  readonly rows: number
  /** Total size of keys and values. */
  readonly bytes: number
  /** Size of the longest key. */
  readonly keyBytes: number
}

export interface BoltFile {
  readonly sizeBytes: number
  /** The file in chunks of about 128 KiB, or more for a large row. */
  readonly pieces: AsyncIterable<Buffer>
}

const metaPages = 2
const fieldsPerElement = 3
/** A node is full once it reaches this size. It may span several pages. */
const nodeBytes = 128 * 1024
/** A freelist this long stores its count before the page IDs. */
const maxShortList = 0xffff

/**
 * Streams a bbolt file in one pass with bounded memory. The meta pages point to the freelist and
 * root page at the end, so the file size is computed up front from the bucket limits. Unused pages
 * go on the freelist. Buckets must be sorted by name, and their names must fit on one page.
 */
export function encodeBoltFile(buckets: readonly BoltBucket[]): BoltFile {
  let rootPage = metaPages
  for (const { most } of buckets) rootPage += mostPages(most)
  const freelistPages = Math.ceil((pageHeaderBytes + 8 * (rootPage + 1)) / pageBytes)
  const freelistPage = rootPage
  rootPage += freelistPages
  const pageCount = rootPage + 1
  async function* pieces() {
    yield encodeMetaPages({ rootPage, freelistPage, pageCount })
    const pages = new PageSink()
    const root = new Node(leafFlag)
    for (const { name, rows, most } of buckets) {
      const end = pages.nextPage + mostPages(most)
      const tree = new Tree(pages)
      for await (const some of rows) {
        for (const row of some) tree.add(row)
        yield* pages.take()
      }
      root.add(bucketElement(name, tree.finish()))
      invariant(pages.nextPage <= end, `bucket ${name} must stay within its declared limits`)
    }
    yield* pages.take()
    const firstFree = pages.nextPage
    for (let free = freelistPage - firstFree; free > 0; free -= nodeBytes / pageBytes) {
      yield Buffer.alloc(Math.min(free * pageBytes, nodeBytes))
    }
    yield encodeFreelist(firstFree, freelistPage, freelistPages)
    pages.nextPage = rootPage
    root.write(pages)
    yield* pages.take()
  }
  return { sizeBytes: pageCount * pageBytes, pieces: pieces() }
}

/** Upper bound on the pages of a bucket's tree. */
function mostPages({ rows, bytes, keyBytes }: RowLimits): number {
  let pages = 0
  let elements = Math.max(rows, 1)
  let size = bytes + rows * elementBytes
  for (;;) {
    // Every node but the last in a level is full and has at least two elements.
    const fullNodes = Math.min(Math.floor(size / nodeBytes), Math.floor((elements - 1) / 2))
    const nodes = fullNodes + 1
    pages += nodes + Math.ceil((size + nodes * pageHeaderBytes) / pageBytes)
    if (nodes === 1) return pages
    elements = nodes
    size = nodes * (elementBytes + keyBytes)
  }
}

function bucketElement(name: string, rootPage: number): Element {
  const value = Buffer.alloc(bucketHeaderBytes)
  writeUInt64(value, rootPage, 0)
  return { key: Buffer.from(name), value, detail: bucketElementFlag }
}

/** Encodes a freelist of pages [first, page), stored in `count` pages starting at `page`. */
function encodeFreelist(first: number, page: number, count: number): Buffer {
  const list = Buffer.alloc(count * pageBytes)
  const free = page - first
  const isLong = free >= maxShortList
  writePageHeader(list, page, freelistFlag, isLong ? maxShortList : free, count - 1)
  let at = pageHeaderBytes
  if (isLong) {
    writeUInt64(list, free, at)
    at += 8
  }
  for (let id = first; id < page; id++, at += 8) writeUInt64(list, id, at)
  return list
}

/** Assigns page IDs in write order. */
class PageSink {
  nextPage = metaPages
  #written: Buffer[] = []

  /** Appends `count` pages produced by `encode` and returns the first ID. */
  add(count: number, encode: (first: number) => Buffer): number {
    const first = this.nextPage
    this.nextPage += count
    this.#written.push(encode(first))
    return first
  }

  take(): Buffer[] {
    const written = this.#written
    this.#written = []
    return written
  }
}

/**
 * Builds a B+tree from sorted rows, keeping only the last node of each level in memory. A full node
 * is written and its first key added to the parent.
 */
class Tree {
  readonly #pages: PageSink
  readonly #levels: Node[] = [new Node(leafFlag)]

  constructor(pages: PageSink) {
    this.#pages = pages
  }

  add(row: BoltRow): void {
    this.#add(0, row)
  }

  /** Flushes the remaining nodes and returns the root page ID. */
  finish(): number {
    for (let height = 0; ; height++) {
      const node = this.#levels[height] as Node
      const isRoot = height === this.#levels.length - 1
      const { firstKey } = node
      const page = node.write(this.#pages)
      if (isRoot) return page
      this.#add(height + 1, { key: firstKey, value: undefined, detail: page })
    }
  }

  /** A full node is written only when another element arrives, so only the root can be empty. */
  #add(height: number, element: Element): void {
    this.#levels[height] ??= new Node(branchFlag)
    const node = this.#levels[height]
    if (node.isFull) {
      const { firstKey } = node
      const page = node.write(this.#pages)
      this.#add(height + 1, { key: firstKey, value: undefined, detail: page })
    }
    node.add(element)
  }
}

interface Element {
  readonly key: Buffer
  /** Undefined in a branch. */
  readonly value: Buffer | undefined
  /** Flags in a leaf, or the child page ID in a branch. Defaults to 0. */
  readonly detail?: number
}

/**
 * The last node of one level of a tree. It copies each element at once, because objects that wait
 * for a full node make every garbage collection slow.
 */
class Node {
  readonly #flag: number
  /** The key length, value length and detail of each element. */
  readonly #fields: number[] = []
  /** Their keys and values. */
  #data = emptyBuffer
  #dataBytes = 0

  constructor(flag: number) {
    this.#flag = flag
  }

  get firstKey(): Buffer {
    return Buffer.from(this.#data.subarray(0, this.#fields[0] ?? 0))
  }

  /** Requiring two elements makes each level smaller than the one below. */
  get isFull(): boolean {
    return this.#count * elementBytes + this.#dataBytes >= nodeBytes && this.#count > 1
  }

  add({ key, value = emptyBuffer, detail = 0 }: Element): void {
    const valueAt = this.#dataBytes + key.length
    const end = valueAt + value.length
    if (end > this.#data.length) this.#data = Buffer.concat([this.#data], 2 * end)
    this.#data.set(key, this.#dataBytes)
    this.#data.set(value, valueAt)
    this.#dataBytes = end
    this.#fields.push(key.length, value.length, detail)
  }

  /** Writes and resets the node. Returns its first page ID. */
  write(pages: PageSink): number {
    const dataAt = pageHeaderBytes + this.#count * elementBytes
    const end = dataAt + this.#dataBytes
    const count = Math.ceil(end / pageBytes)
    const first = pages.add(count, (id) => {
      const page = Buffer.allocUnsafeSlow(count * pageBytes)
      writePageHeader(page, id, this.#flag, this.#count, count - 1)
      this.#writeHeaders(page, dataAt)
      this.#data.copy(page, dataAt, 0, this.#dataBytes)
      return page.fill(0, end)
    })
    this.#fields.length = 0
    this.#dataBytes = 0
    return first
  }

  get #count(): number {
    return this.#fields.length / fieldsPerElement
  }

  /** Each header has the distance from itself to the element's key. */
  #writeHeaders(page: Buffer, firstKeyAt: number): void {
    const fields = this.#fields
    let at = pageHeaderBytes
    let keyAt = firstKeyAt
    for (let field = 0; field < fields.length; field += fieldsPerElement, at += elementBytes) {
      const keyBytes = fields[field] as number
      const valueBytes = fields[field + 1] as number
      const detail = fields[field + 2] as number
      if (this.#flag === branchFlag) {
        page.writeUInt32LE(keyAt - at, at)
        page.writeUInt32LE(keyBytes, at + 4)
        writeUInt64(page, detail, at + 8)
      } else {
        page.writeUInt32LE(detail, at)
        page.writeUInt32LE(keyAt - at, at + 4)
        page.writeUInt32LE(keyBytes, at + 8)
        page.writeUInt32LE(valueBytes, at + 12)
      }
      keyAt += keyBytes + valueBytes
    }
  }
}
