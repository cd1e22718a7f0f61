import type { FileHandle } from '../../base/disk/file-system.js'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import {
  branchFlag,
  bucketElementFlag,
  bucketHeaderBytes,
  decodeMeta,
  elementBytes,
  leafFlag,
  type Meta,
  metaBytes,
  pageHeaderBytes,
  readUInt64,
} from './bolt-pages.js'
import type { BoltRow } from './bolt-writer.js'

/** bbolt uses the operating system's page size. */
const pageSizes = [4096, 8192, 16_384, 32_768, 65_536]
/** Read-ahead size, since adjacent pages are often needed next. */
const minWindowBytes = 64 * 1024
/** The size doubles up to this while pages are read in file order. etcd scatters them over time. */
const maxWindowBytes = 1024 * 1024
const maxRowBytes = 1024 ** 3
/** No valid tree is this deep, since each branch has at least two children. */
const maxHeight = 64

/** The elements of one page. A branch's value is empty. */
interface Page {
  readonly isLeaf: boolean
  readonly elements: readonly PageElement[]
}

interface PageElement extends BoltRow {
  /** Flags in a leaf, or the child page ID in a branch. */
  readonly detail: number
}

/**
 * Streams rows from a bbolt file. The work is bounded even for malformed input, which throws
 * `data-corrupt` with the byte offset.
 */
export class BoltReader {
  readonly #file: FileHandle
  readonly #fileBytes: number
  readonly #meta: Meta
  readonly #buckets = new Map<string, Buffer>()
  #window: { readonly position: number; readonly bytes: Buffer } = {
    position: 0,
    bytes: emptyBuffer,
  }

  private constructor(file: FileHandle, fileBytes: number, meta: Meta) {
    this.#file = file
    this.#fileBytes = fileBytes
    this.#meta = meta
  }

  /** `fileBytes` excludes any trailer, such as a checksum. The caller closes `file`. */
  static async open(file: FileHandle, fileBytes: number): Promise<BoltReader> {
    const reader = new BoltReader(file, fileBytes, await readMeta(file))
    const { pageCount, pageBytes, rootPage } = reader.#meta
    if (pageCount * pageBytes > fileBytes) {
      throw damaged(fileBytes, `file is truncated (expected ${pageCount * pageBytes} bytes)`)
    }
    for await (const elements of reader.#walk(rootPage)) {
      for (const { key, value, detail } of elements) {
        if (detail === bucketElementFlag) reader.#buckets.set(key.toString(), value)
      }
    }
    return reader
  }

  /** Excludes unused space at the end of the file. */
  get sizeBytes(): number {
    return this.#meta.pageCount * this.#meta.pageBytes
  }

  get bucketNames(): string[] {
    return [...this.#buckets.keys()]
  }

  /** Yields a bucket's rows in order, one page at a time. A missing bucket has no rows. */
  async *rows(bucket: string): AsyncGenerator<readonly BoltRow[], void> {
    const root = this.#rootOf(bucket)
    if (typeof root === 'number') yield* this.#walk(root)
    else if (root !== undefined) yield root.elements
  }

  async lastRow(bucket: string): Promise<BoltRow | undefined> {
    const root = this.#rootOf(bucket)
    if (typeof root !== 'number') return root?.elements.at(-1)
    for (let id = root, height = 0; ; height++) {
      const { isLeaf, elements } = await this.#page(id)
      const last = elements.at(-1)
      if (isLeaf || last === undefined) return last
      if (height > maxHeight)
        throw damaged(id * this.#meta.pageBytes, 'page tree is too deep or has a cycle')
      id = last.detail
    }
  }

  /** The bucket's root page ID, or the page itself for an inline bucket. */
  #rootOf(bucket: string): number | Page | undefined {
    const header = this.#buckets.get(bucket)
    if (header === undefined) return undefined
    if (header.length < bucketHeaderBytes) throw damaged(0, `bucket ${bucket} has no root page`)
    const rootPage = readUInt64(header, 0)
    return rootPage === 0 ? readPage(header.subarray(bucketHeaderBytes), 0) : rootPage
  }

  /** The rows of all leaves below a page. */
  async *#walk(root: number): AsyncGenerator<readonly PageElement[], void> {
    const waiting = [root]
    let last: Buffer | undefined
    for (let visited = 0; waiting.length > 0; visited++) {
      const id = waiting.pop() as number
      const position = id * this.#meta.pageBytes
      if (visited + waiting.length > this.#meta.pageCount) {
        throw damaged(position, 'more pages are referenced than the file contains')
      }
      const { isLeaf, elements } = await this.#page(id)
      if (isLeaf) {
        last = requireOrder(elements, last, position)
        yield elements
      } else for (const { detail } of elements.toReversed()) waiting.push(detail)
    }
  }

  async #page(id: number): Promise<Page> {
    const { pageBytes, pageCount } = this.#meta
    const position = id * pageBytes
    if (id < 2 || id >= pageCount) throw damaged(0, `reference to nonexistent page ${id}`)
    const first = await this.#read(position, pageBytes)
    if (readUInt64(first, 0) !== id)
      throw damaged(position, `page header does not match page ID ${id}`)
    const overflow = first.readUInt32LE(12)
    if (id + overflow >= pageCount || overflow * pageBytes > maxRowBytes) {
      throw damaged(position, `page ${id} has an invalid overflow count of ${overflow}`)
    }
    const whole = overflow === 0 ? first : await this.#read(position, (1 + overflow) * pageBytes)
    return readPage(whole, position)
  }

  async #read(position: number, length: number): Promise<Buffer> {
    const { position: start, bytes } = this.#window
    if (position >= start && position + length <= start + bytes.length) {
      return bytes.subarray(position - start, position - start + length)
    }
    const isSequential = position >= start && position <= start + bytes.length
    const grown = isSequential ? Math.min(2 * bytes.length, maxWindowBytes) : 0
    const windowBytes = Math.max(minWindowBytes, grown)
    const rest = this.#fileBytes - position
    const read = await this.#file.read(Math.min(Math.max(length, windowBytes), rest), position)
    if (read.length < length) throw damaged(position + read.length, 'unexpected end of file')
    this.#window = { position, bytes: read }
    return read.subarray(0, length)
  }
}

async function readMeta(file: FileHandle): Promise<Meta> {
  const found: Meta[] = []
  for (const position of [0, ...pageSizes]) {
    const meta = decodeMeta(await file.read(metaBytes, position + pageHeaderBytes))
    const isHere = position === 0 || position === meta?.pageBytes
    if (meta !== undefined && isHere && pageSizes.includes(meta.pageBytes)) found.push(meta)
  }
  found.sort((left, right) => (left.transaction > right.transaction ? -1 : 1))
  if (found[0] === undefined) throw damaged(0, 'not a bbolt database (no valid meta page)')
  return found[0]
}

function readPage(page: Buffer, position: number): Page {
  if (page.length < pageHeaderBytes) throw damaged(position, 'page is too short')
  const flags = page.readUInt16LE(8)
  if (flags !== leafFlag && flags !== branchFlag) {
    throw damaged(position, 'page is neither a leaf nor a branch')
  }
  const isLeaf = flags === leafFlag
  const count = page.readUInt16LE(10)
  if (pageHeaderBytes + count * elementBytes > page.length) {
    throw damaged(position, `page is too small for ${count} rows`)
  }
  const elements: PageElement[] = []
  for (let index = 0; index < count; index++) {
    const at = pageHeaderBytes + index * elementBytes
    const element = isLeaf ? readLeafElement(page, at) : readBranchElement(page, at)
    if (element === undefined) throw damaged(position + at, 'row extends past the end of its page')
    elements.push(element)
  }
  return { isLeaf, elements }
}

function readLeafElement(page: Buffer, at: number): PageElement | undefined {
  const keyAt = at + page.readUInt32LE(at + 4)
  const valueAt = keyAt + page.readUInt32LE(at + 8)
  const end = valueAt + page.readUInt32LE(at + 12)
  if (end > page.length) return undefined
  const key = page.subarray(keyAt, valueAt)
  return { key, value: page.subarray(valueAt, end), detail: page.readUInt32LE(at) }
}

function readBranchElement(page: Buffer, at: number): PageElement | undefined {
  const keyAt = at + page.readUInt32LE(at)
  const end = keyAt + page.readUInt32LE(at + 4)
  if (end > page.length) return undefined
  return {
    key: page.subarray(keyAt, end),
    value: page.subarray(end, end),
    detail: readUInt64(page, at + 8),
  }
}

/** Returns the last key. */
function requireOrder(
  elements: readonly PageElement[],
  before: Buffer | undefined,
  position: number,
): Buffer | undefined {
  let last = before
  for (const { key } of elements) {
    if (last !== undefined && Buffer.compare(last, key) >= 0) {
      throw damaged(position, 'rows are out of order')
    }
    last = key
  }
  return last
}

/** The caller adds the name of the file. */
function damaged(position: number, problem: string): MetastoreError {
  return new MetastoreError('data-corrupt', `damaged at byte ${position}: ${problem}`)
}
