// The payload of an age file (https://c2sp.org/age). The package has no range reads, and its cipher
// is several times slower than Node's.

import { createCipheriv, createDecipheriv } from 'node:crypto'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { concatenate } from '../target.js'
import { damaged } from '../target-errors.js'
import { createHeader, type Header, maxHeaderBytes, openHeader } from './header.js'
import { algorithm, type BackupKeys } from './keys.js'

const chunkBytes = 64 * 1024
const tagBytes = 16
const sealedBytes = chunkBytes + tagBytes
/** The most that is encrypted between two writes, which is when the event loop runs. */
const batchChunks = 8

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

export interface Ciphertext {
  readonly label: string
  /** Reads to the end of the file if `length` is infinite. */
  read(start: number, length: number): AsyncIterable<Buffer>
  size(): Promise<number>
}

/** Returns an age file for the first of `keys`. An error of `contents` is rethrown as it is. */
export async function* encrypt(keys: BackupKeys, contents: Chunks): AsyncGenerator<Buffer> {
  const { bytes, payloadKey } = await createHeader(keys)
  const input = new Lookahead(contents)
  try {
    const batch = [bytes]
    for (let index = 0, isFinal = false; !isFinal; index++) {
      isFinal = !(await input.has(chunkBytes + 1))
      const nonce = nonceOf(index, isFinal)
      const cipher = createCipheriv(algorithm, payloadKey, nonce, { authTagLength: tagBytes })
      batch.push(cipher.update(input.take(chunkBytes)), cipher.final(), cipher.getAuthTag())
      if (isFinal || (index + 1) % batchChunks === 0) yield Buffer.concat(batch.splice(0))
    }
  } finally {
    await input.close()
  }
}

/** Decrypts a range that starts in the first chunk with one read, and any other with two. */
export async function* decrypt(
  file: Ciphertext,
  keys: BackupKeys,
  start: number,
  length: number,
): AsyncGenerator<Buffer> {
  const isAtFront = start < chunkBytes
  const input = new Lookahead(file.read(0, maxHeaderBytes + (isAtFront ? span(start, length) : 0)))
  try {
    await input.has(maxHeaderBytes + 1)
    const front = input.take(maxHeaderBytes)
    const header = await openHeader(front, keys, file.label)
    input.putBack(front.subarray(header.bytes.length))
    if (isAtFront) yield* openChunks(input, header, file.label, start, length)
    else yield* decryptUnlessReplaced(file, header, start, length)
  } finally {
    await input.close()
  }
}

/** An object that is re-encrypted after its header was read is not damaged. */
async function* decryptUnlessReplaced(
  file: Ciphertext,
  header: Header,
  start: number,
  length: number,
): AsyncGenerator<Buffer> {
  try {
    yield* decryptRange(file, header, start, length)
  } catch (error) {
    if (!hasCode(error, 'data-corrupt')) throw error
    if (header.bytes.equals(await concatenate(file.read(0, header.bytes.length)))) throw error
    throw new MetastoreError(
      'backup-failed',
      `${file.label} changed while it was being read; try again`,
    )
  }
}

/** Returns fewer than `length` bytes only after it has authenticated the end of the file. */
export async function* decryptRange(
  file: Ciphertext,
  header: Header,
  start: number,
  length: number,
): AsyncGenerator<Buffer> {
  const offset = header.bytes.length + Math.floor(start / chunkBytes) * sealedBytes
  const input = new Lookahead(file.read(offset, span(start, length)))
  try {
    if (start < chunkBytes || (await input.has(1))) {
      yield* openChunks(input, header, file.label, start, length)
    } else {
      const size = plaintextSize(header, Math.min(offset, await file.size()))
      yield* decryptRange(file, header, Math.max(0, size - 1), 0)
    }
  } finally {
    await input.close()
  }
}

/** A final chunk that is too short counts as one byte, so that a reader runs into the damage. */
export function plaintextSize(header: Header, fileBytes: number): number {
  const payloadBytes = fileBytes - header.bytes.length
  if (payloadBytes === tagBytes) return 0
  const before = Math.max(0, Math.ceil(payloadBytes / sealedBytes) - 1)
  return before * chunkBytes + Math.max(1, payloadBytes - before * sealedBytes - tagBytes)
}

/** The size of a range's chunks, plus one byte that shows whether the last of them is final. */
function span(start: number, length: number): number {
  return Math.max(1, Math.ceil(((start % chunkBytes) + length) / chunkBytes)) * sealedBytes + 1
}

async function* openChunks(
  input: Lookahead,
  { payloadKey }: Header,
  label: string,
  start: number,
  length: number,
): AsyncGenerator<Buffer> {
  for (let index = Math.floor(start / chunkBytes); ; index++) {
    const isFinal = !(await input.has(sealedBytes + 1))
    const sealed = input.take(sealedBytes)
    // Only an empty file may have an empty chunk.
    if (sealed.length < tagBytes + Math.min(index, 1)) throw damaged(label, 'truncated')
    const nonce = nonceOf(index, isFinal)
    const decipher = createDecipheriv(algorithm, payloadKey, nonce, { authTagLength: tagBytes })
    decipher.setAuthTag(sealed.subarray(-tagBytes))
    const plain = decipher.update(sealed.subarray(0, -tagBytes))
    try {
      decipher.final()
    } catch {
      throw damaged(label, 'its encrypted contents are truncated or altered')
    }
    const from = start - index * chunkBytes
    const wanted = plain.subarray(Math.max(0, from), from + length)
    if (wanted.length > 0) yield wanted
    if (isFinal || from + length <= chunkBytes) break
  }
  // Little is left, and a connection is reused only if its response was read to the end.
  await input.has(sealedBytes)
}

/** A big-endian counter of 11 bytes, and a flag. */
function nonceOf(index: number, isFinal: boolean): Buffer {
  const nonce = Buffer.alloc(12)
  nonce.writeUIntBE(index, 5, 6)
  nonce[11] = Number(isFinal)
  return nonce
}

/** Regroups chunks of any size. */
class Lookahead {
  readonly #source: AsyncIterator<Uint8Array> | Iterator<Uint8Array>
  readonly #pieces: Buffer[] = []
  #bytes = 0

  constructor(source: Chunks) {
    this.#source =
      Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]()
  }

  /** Buffers `count` bytes, unless the source ends first. */
  async has(count: number): Promise<boolean> {
    while (this.#bytes < count) {
      // The source may reuse its buffer for the next chunk.
      const last = this.#pieces.pop()
      if (last !== undefined) this.#pieces.push(Buffer.from(last))
      const { done, value } = await this.#source.next()
      if (done) return false
      this.#pieces.push(Buffer.from(value.buffer, value.byteOffset, value.length))
      this.#bytes += value.length
    }
    return true
  }

  /** Removes up to `count` buffered bytes. */
  take(count: number): Buffer {
    const taken: Buffer[] = []
    for (let left = Math.min(count, this.#bytes); left > 0;) {
      const piece = this.#pieces.shift() as Buffer
      this.#bytes -= piece.length
      if (piece.length > left) this.putBack(piece.subarray(left))
      taken.push(piece.subarray(0, left))
      left -= piece.length
    }
    return taken.length === 1 ? (taken[0] as Buffer) : Buffer.concat(taken)
  }

  putBack(bytes: Buffer): void {
    this.#pieces.unshift(bytes)
    this.#bytes += bytes.length
  }

  async close(): Promise<void> {
    await this.#source.return?.()
  }
}
