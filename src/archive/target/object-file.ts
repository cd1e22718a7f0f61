import { closeQuietly, type FileHandle } from '../../base/disk/file-system.js'
import { crc32 } from '../../base/encoding/crc32.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Target, TargetOptions } from './target.js'

const blockBytes = 256 * 1024
/** The most that one request fetches while reads are sequential. */
const blocksAhead = 16
/** A snapshot's changes, their branch pages and their revision info are read side by side. */
const keptBlocks = 4 * blocksAhead

type Source = Pick<Target, 'get' | 'locate'>

export interface ObjectOptions extends TargetOptions {
  /** Called with the size of each download. */
  readonly onFetched?: ((bytes: number) => void) | undefined
}

/** @throws MetastoreError `backup-not-found`, or any other error from `target` */
export async function openObject(
  target: Target,
  name: string,
  options: TargetOptions,
): Promise<FileHandle> {
  const size = await target.size(name, options)
  if (size !== undefined) return new ObjectFile(target, name, size, options)
  throw new MetastoreError('backup-not-found', `${target.locate(name)} does not exist`)
}

/**
 * An object as a read-only file, which needs no closing. A range always reads the same or else
 * fails, so a pass that verifies the file also vouches for every other pass.
 */
export class ObjectFile implements FileHandle {
  readonly #target: Source
  readonly #name: string
  readonly #sizeBytes: number
  readonly #options: ObjectOptions
  /** The CRC-32 that each block had when it was first seen. */
  readonly #checksums = new Map<number, number>()
  /** Least recently used first. */
  readonly #kept = new Map<number, Buffer>()

  constructor(target: Source, name: string, sizeBytes: number, options: ObjectOptions) {
    this.#target = target
    this.#name = name
    this.#sizeBytes = sizeBytes
    this.#options = options
  }

  /** Records what reads must return. Call with all of the object, in order, before any read. */
  expect(chunk: Buffer, position: number): void {
    for (const { block, start, end } of blocksOf(position, chunk.length)) {
      const piece = chunk.subarray(start - position, end - position)
      this.#checksums.set(block, crc32(piece, this.#checksums.get(block)))
    }
  }

  /** @throws MetastoreError `backup-failed` if the object has changed, or an error of the target */
  async read(asked: number, position: number): Promise<Buffer> {
    const length = Math.min(asked, this.#sizeBytes - position)
    const pieces: Buffer[] = []
    for (const { block, start, end } of blocksOf(position, length)) {
      const bytes = this.#kept.get(block) ?? (await this.#fetch(block))
      this.#keep(block, bytes)
      pieces.push(bytes.subarray(start % blockBytes, end - block * blockBytes))
    }
    return Buffer.concat(pieces)
  }

  async size(): Promise<number> {
    return this.#sizeBytes
  }

  async close(): Promise<void> {}

  readonly [Symbol.asyncDispose] = closeQuietly

  readonly write = rejectWrite
  readonly writeSynced = rejectWrite
  readonly truncate = rejectWrite
  readonly sync = rejectWrite

  async #fetch(first: number): Promise<Buffer> {
    const { signal, onFetched } = this.#options
    const most = this.#kept.has(first - 1) ? blocksAhead : 1
    let count = 1
    while (count < most && !this.#kept.has(first + count)) count++
    const position = first * blockBytes
    const length = Math.min(count * blockBytes, this.#sizeBytes - position)
    const fetched = await this.#target.get(this.#name, { start: position, length, signal })
    for (const { block, start, end } of blocksOf(position, length)) {
      // A copy, so that one block does not keep the whole download in memory.
      const bytes = Buffer.from(fetched.subarray(start - position, end - position))
      const checksum = crc32(bytes)
      if (fetched.length < length || checksum !== (this.#checksums.get(block) ?? checksum)) {
        const message = `${this.#target.locate(this.#name)} changed while it was being read; try again`
        throw new MetastoreError('backup-failed', message)
      }
      this.#checksums.set(block, checksum)
      this.#keep(block, bytes)
    }
    onFetched?.(length)
    return this.#kept.get(first) as Buffer
  }

  #keep(block: number, bytes: Buffer): void {
    const kept = this.#kept
    kept.delete(block)
    kept.set(block, bytes)
    if (kept.size > keptBlocks) kept.delete(kept.keys().next().value as number)
  }
}

function rejectWrite(): Promise<never> {
  return Promise.reject(new TypeError('an object is read-only'))
}

/** Splits a range of the file at the block boundaries. */
function* blocksOf(
  position: number,
  length: number,
): Generator<{ block: number; start: number; end: number }> {
  for (let start = position; start < position + length;) {
    const block = Math.floor(start / blockBytes)
    const end = Math.min((block + 1) * blockBytes, position + length)
    yield { block, start, end }
    start = end
  }
}
