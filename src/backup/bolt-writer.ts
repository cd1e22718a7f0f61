import { invariant } from '../base/errors.js'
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

/** Rows of one bucket, in the order of their keys, without a key twice. */
export interface BoltBucket {
  readonly name: string
  readonly rows: AsyncIterable<readonly BoltRow[]> | Iterable<readonly BoltRow[]>
  readonly most: RowLimits
}

/** What a bucket holds at most. The nearer this is to what it holds, the fewer pages of the file are free. */
export interface RowLimits {
  readonly rows: number
  /** Of all keys and values. */
  readonly bytes: number
  /** Of one key. */
  readonly keyBytes: number
}

export interface BoltFile {
  readonly sizeBytes: number
  /** The whole file, in pieces of some 128 KiB. A piece with a larger row is larger. */
  readonly pieces: AsyncIterable<Buffer>
}

const metaPages = 2
/** A node of a tree ends with the element that makes it as large as this. It takes as many pages as it needs. */
const nodeBytes = 128 * 1024
/** A list that names more pages has their number in front of them. */
const maxShortList = 0xffff

/**
 * Writes a file of bbolt in one go, with little memory however many rows there are. Its first page names its last ones.
 * So what the buckets hold at most decides how long the file is. Pages that are left over are free, as in any file of
 * bbolt that has rows deleted. The list of free pages and the page with the names of the buckets come last. The buckets
 * have to be in the order of their names. There are so few that one page holds all names.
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

/** The pages that the tree of a bucket takes at most, level by level. */
function mostPages({ rows, bytes, keyBytes }: RowLimits): number {
  let pages = 0
  let elements = Math.max(rows, 1)
  let size = bytes + rows * elementBytes
  for (;;) {
    // All nodes of a level but its last one are full, and have two elements at least.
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

/** Says that the pages from `first` up to `page`, where it stands itself, are free. It takes `count` pages. */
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

/** Gives pages their numbers in the order in which they are written. */
class PageSink {
  nextPage = metaPages
  #written: Buffer[] = []

  /** Answers the number of the first of `count` pages, which `encode` makes. */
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
 * A B+ tree whose rows come in order. Of each level only the last node is in memory. When that is full, it is written,
 * and the level above is told its first key.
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

  /** Writes what is left, and answers the number of the root page. */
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

  /** A full node is written when the next element comes, so that no node is empty but the only one. */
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
  /** In a leaf the element's flags, in a branch the number of the page below. Default: 0. */
  readonly detail?: number
}

/** The last node of one level of a tree. */
class Node {
  readonly #flag: number
  #elements: Element[] = []
  #bytes = pageHeaderBytes

  constructor(flag: number) {
    this.#flag = flag
  }

  get firstKey(): Buffer {
    return this.#elements[0]?.key ?? Buffer.alloc(0)
  }

  /** With two elements at least, each level has fewer nodes than the one below. */
  get isFull(): boolean {
    return this.#bytes >= nodeBytes + pageHeaderBytes && this.#elements.length > 1
  }

  add(element: Element): void {
    this.#elements.push(element)
    this.#bytes += elementBytes + element.key.length + (element.value?.length ?? 0)
  }

  /** Answers the number of its first page, and begins the next node. */
  write(pages: PageSink): number {
    const elements = this.#elements
    const count = Math.ceil(this.#bytes / pageBytes)
    this.#elements = []
    this.#bytes = pageHeaderBytes
    return pages.add(count, (id) => {
      const page = Buffer.allocUnsafeSlow(count * pageBytes)
      writePageHeader(page, id, this.#flag, elements.length, count - 1)
      let at = pageHeaderBytes
      let dataAt = at + elements.length * elementBytes
      for (const element of elements) {
        dataAt = writeElement(page, at, dataAt, element)
        at += elementBytes
      }
      return page.fill(0, dataAt)
    })
  }
}

/** Writes the element's header at `at` and its bytes at `dataAt`. Answers where the next bytes go. */
function writeElement(
  page: Buffer,
  at: number,
  dataAt: number,
  { key, value, detail = 0 }: Element,
): number {
  const valueAt = dataAt + key.length
  page.set(key, dataAt)
  if (value === undefined) {
    page.writeUInt32LE(dataAt - at, at)
    page.writeUInt32LE(key.length, at + 4)
    writeUInt64(page, detail, at + 8)
    return valueAt
  }
  page.set(value, valueAt)
  page.writeUInt32LE(detail, at)
  page.writeUInt32LE(dataAt - at, at + 4)
  page.writeUInt32LE(key.length, at + 8)
  page.writeUInt32LE(value.length, at + 12)
  return valueAt + value.length
}
