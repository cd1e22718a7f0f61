import { promisify } from 'node:util'
import { brotliCompress, brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'
import * as v from 'valibot'
import { invariant, messageOf } from '../../../base/errors/errors.js'
import { damaged } from '../../target/index.js'
import { type ArchiveFile, openBody, openHeader, seal } from './envelope.js'
import { parseSegmentKey, type RunId, segmentKey } from './names.js'
import {
  countSchema,
  hashesSchema,
  isSamePosition,
  type Position,
  positionSchema,
  type RecordedHash,
} from './position.js'

export interface ArchivedEntry {
  readonly index: number
  readonly term: number
  /** The encoded command, or empty if the entry has none. */
  readonly data: Uint8Array
}

export interface ArchiveSegment {
  readonly run: RunId
  /** The position before the first entry. */
  readonly after: Position
  readonly last: Position
  /** Every entry in between, and at least one. */
  readonly entries: readonly ArchivedEntry[]
  /** Of the state at these entries or at earlier ones. */
  readonly hashes: readonly RecordedHash[]
}

/** Every restore lists each run, and segments are merged only within one. */
export const maxRunSegments = 4000
/** Where a writer cuts a segment, before compression. A larger entry gets a segment of its own. */
export const segmentTargetBytes = 4 * 1024 * 1024
/** The most that a reader decompresses. */
const maxSegmentBytes = 1024 * 1024 * 1024

/** A 48-bit term and a 32-bit length. */
export const entryHeaderBytes = 10

/** Produces Brotli data. */
export type Compress = (bytes: Buffer) => Buffer | Promise<Buffer>

/** Smaller than DEFLATE's fastest level, and four times as fast on encrypted values. */
const params = { [constants.BROTLI_PARAM_QUALITY]: 1 }

/** Large chunks, because each one is a round trip to the thread pool. */
export const compressInThreadPool: Compress = (bytes) =>
  promisify(brotliCompress)(bytes, {
    params,
    chunkSize: Math.min(bytes.length + 1024, 1024 * 1024),
  })

/** For small inputs, and for simulations, which must not depend on the timing of threads. */
export const compressInline = (bytes: Buffer): Buffer => brotliCompressSync(bytes, { params })

/** What a segment records beside its entries and positions. A merge keeps it for each part. */
const notesSchema = v.object({ hashes: hashesSchema })

const headerSchema = v.object({
  after: positionSchema,
  ...notesSchema.entries,
  entryBytes: v.pipe(countSchema, v.minValue(entryHeaderBytes), v.maxValue(maxSegmentBytes)),
  parts: v.optional(v.string()),
})

/** How far each part advances the index, term, revision and time, and its notes. */
const partsSchema = v.array(
  v.tuple([countSchema, countSchema, countSchema, countSchema, notesSchema]),
)
const maxPartsBytes = 64 * 1024 * 1024

export function encodeSegment(segment: ArchiveSegment, compress: Compress): Promise<ArchiveFile> {
  return encode(segment, undefined, compress)
}

/**
 * Encodes consecutive segments of a run as one ordinary segment, from which {@link decodeParts}
 * recovers them. The clock must not step back in any of them.
 */
export async function encodeMerged(
  parts: readonly ArchiveSegment[],
  compress: Compress,
): Promise<ArchiveFile> {
  const first = parts[0]
  const final = parts.at(-1)
  invariant(first !== undefined && final !== undefined, 'there is nothing to merge')
  const rows = parts.map(({ run: _run, entries: _entries, after, last, ...notes }) => [
    last.index - after.index,
    last.term - after.term,
    last.revision - after.revision,
    last.timeMs - after.timeMs,
    notes,
  ])
  const table = await compress(Buffer.from(JSON.stringify(rows)))
  const entries = parts.flatMap((part) => part.entries)
  const hashes = parts.flatMap((part) => part.hashes)
  const whole = { run: first.run, after: first.after, last: final.last, entries, hashes }
  return encode(whole, table.toString('base64'), compress)
}

async function encode(
  segment: ArchiveSegment,
  parts: string | undefined,
  compress: Compress,
): Promise<ArchiveFile> {
  const { run, last, entries, ...fields } = segment
  const key = segmentKey({ run, firstIndex: segment.after.index + 1, last })
  invariant(parseSegmentKey(key) !== undefined, `invalid segment name ${key}`)
  invariant(isComplete(segment), `the entries of ${key} do not match its name`)
  const body = encodeEntries(entries)
  const header = v.parse(headerSchema, { ...fields, entryBytes: body.length, parts })
  return seal('archiveSegment', key, header, await compress(body))
}

function encodeEntries(entries: readonly ArchivedEntry[]): Buffer {
  const size = entries.reduce((sum, { data }) => sum + entryHeaderBytes + data.length, 0)
  const body = Buffer.allocUnsafe(size)
  const view = new DataView(body.buffer, body.byteOffset, size)
  let offset = 0
  for (const { term, data } of entries) {
    view.setUint32(offset, term, true)
    view.setUint16(offset + 4, term / 2 ** 32, true)
    view.setUint32(offset + 6, data.length, true)
    body.set(data, offset + entryHeaderBytes)
    offset += entryHeaderBytes + data.length
  }
  return body
}

/**
 * Returns the segments that a file was merged from, or else its only one.
 * @throws `data-corrupt`, or `program-too-old` for a newer version
 */
export function decodeParts(key: string, bytes: Buffer): ArchiveSegment[] {
  const { segment, table } = decode(key, bytes)
  if (table === undefined) return [segment]
  const json = decompress(key, Buffer.from(table, 'base64'), maxPartsBytes)
  const rows = v.safeParse(v.pipe(v.string(), v.parseJson(), partsSchema), json.toString())
  if (!rows.success) throw damaged(key, 'invalid header')
  const offset = segment.after.index
  let last = segment.after
  const parts = rows.output.map(([entryCount, terms, revisions, elapsedMs, notes]) => {
    const after = last
    last = {
      index: after.index + entryCount,
      term: after.term + terms,
      revision: after.revision + revisions,
      timeMs: after.timeMs + elapsedMs,
    }
    const entries = segment.entries.slice(after.index - offset, last.index - offset)
    return { run: segment.run, after, last, entries, ...notes }
  })
  if (!isSamePosition(last, segment.last) || !parts.every(isComplete)) {
    throw damaged(key, 'its parts do not match its name')
  }
  return parts
}

function decode(
  key: string,
  bytes: Buffer,
): { segment: ArchiveSegment; table: string | undefined } {
  const header = openHeader('archiveSegment', { key, bytes }, headerSchema)
  const { after, entryBytes, parts: table, ...notes } = header
  const id = parseSegmentKey(key)
  if (id?.firstIndex !== after.index + 1) throw damaged(key, 'invalid header')
  const body = decompress(key, openBody({ key, bytes }), entryBytes)
  const entries: ArchivedEntry[] = []
  let offset = 0
  for (let index = id.firstIndex; index <= id.last.index; index++) {
    const start = offset + entryHeaderBytes
    if (start > body.length) break
    const term = body.readUIntLE(offset, 6)
    offset = start + body.readUInt32LE(offset + 6)
    entries.push({ index, term, data: body.subarray(start, offset) })
  }
  const segment = { run: id.run, after, last: id.last, entries, ...notes }
  if (offset !== body.length || !isComplete(segment)) {
    throw damaged(key, 'its entries do not match its name')
  }
  return { segment, table }
}

function isComplete({ after, last, entries }: ArchiveSegment): boolean {
  return (
    entries.length === last.index - after.index &&
    entries.at(-1)?.term === last.term &&
    entries.every(({ index }, at) => index === after.index + 1 + at)
  )
}

function decompress(key: string, compressed: Buffer, maxOutputLength: number): Buffer {
  try {
    const chunkSize = Math.min(maxOutputLength, segmentTargetBytes * 2) + 64
    return brotliDecompressSync(compressed, { maxOutputLength, chunkSize })
  } catch (error) {
    throw damaged(key, messageOf(error))
  }
}
