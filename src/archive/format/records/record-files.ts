// The names and the encoding of archived topic records. ../README.md describes both.

import { brotliDecompressSync } from 'node:zlib'
import * as v from 'valibot'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { withHexIds } from '../../../base/ids.js'
import { damaged } from '../../target/index.js'
import { idSchema } from '../files/ancestry.js'
import { type ArchiveFile, openBody, openHeader, seal } from '../files/envelope.js'
import { archiveFolder, type Origin, padded, runManifestName } from '../files/names.js'
import { countSchema } from '../files/position.js'
import { compressInline } from '../files/segment.js'

/** How far one partition is archived. */
export interface RecordCursor {
  readonly groupId: bigint
  /** Identifies the chain: the stamp at which a writer began to copy the partition from its first offset. */
  readonly sinceMs: number
  /** Whether the chain began because archived records were no longer the partition's. */
  readonly isRewind: boolean
  /** The partition's epoch, and the first term of its history. */
  readonly epoch: string
  readonly term: number
  /** Retention had removed the records before it. */
  readonly firstOffset: number
  readonly endOffset: number
  /**
   * The last batch, by which a writer recognizes the partition, and a time at which it was the last.
   * Undefined if there is none.
   */
  readonly last?:
    | { readonly offset: number; readonly checksum: number; readonly dateMs: number }
    | undefined
  /** Whether the chain has ever reached the partition's end. */
  readonly isComplete: boolean
}

/** The batches that lead from `offset` to the cursor. */
export interface RecordChunk extends RecordCursor {
  /** The stamp of the file that first held it. */
  readonly savedMs: number
  /** The stamp of the segment before that one in its run, or 0. */
  readonly afterMs: number
  readonly offset: number
  /** How many records before `offset` expired before they could be archived. */
  readonly expired: number
  readonly batches: readonly Buffer[]
}

/** A stamp is a time in Unix milliseconds, raised where necessary so that a timeline's stamps increase. */
export interface RecordRunId extends Origin {
  readonly startMs: number
}

export interface RecordSegmentId {
  readonly key: string
  /** The stamps that it covers. They are equal unless it is merged. */
  readonly firstMs: number
  readonly lastMs: number
  readonly sizeBytes: number
}

const runPattern = /^([\da-f]{16})-([\da-f]{16})-records-(\d{16})$/
const segmentPattern = /^(\d{16})-(\d{16})-(\d{1,10})\.seg$/
const maxTableBytes = 256 * 1024 * 1024

const headerSchema = v.object({ index: countSchema, chunks: v.string() })
const tableSchema = v.array(
  v.object({
    groupId: idSchema,
    sinceMs: countSchema,
    isRewind: v.boolean(),
    epoch: v.string(),
    term: countSchema,
    firstOffset: countSchema,
    endOffset: countSchema,
    last: v.optional(v.object({ offset: countSchema, checksum: countSchema, dateMs: v.number() })),
    isComplete: v.boolean(),
    savedMs: countSchema,
    afterMs: countSchema,
    offset: countSchema,
    expired: countSchema,
    batches: countSchema,
  }),
)

/** How far the keys' time moves before a writer confirms a partition's end again. It bounds the chunks per second. */
export function confirmationPauseMs(partitions: number): number {
  return Math.max(5000, 100 * partitions)
}

export function recordRunFolder({ timeline, writer, startMs }: RecordRunId): string {
  return `${archiveFolder}/${timeline}-${writer}-records-${padded(startMs)}`
}

export function recordRunKey(run: RecordRunId): string {
  return `${recordRunFolder(run)}/${runManifestName}`
}

export function parseRecordRunName(name: string): RecordRunId | undefined {
  const [, timeline, writer, startMs] = runPattern.exec(name) ?? []
  return timeline && writer ? { timeline, writer, startMs: Number(startMs) } : undefined
}

export function parseRecordSegmentName(
  run: RecordRunId,
  name: string,
): RecordSegmentId | undefined {
  const [firstMs, lastMs = 0, sizeBytes = 0] = segmentPattern.exec(name)?.slice(1).map(Number) ?? []
  const key = `${recordRunFolder(run)}/${name}`
  return firstMs === undefined ? undefined : { key, firstMs, lastMs, sizeBytes }
}

/** @param index is the last entry of the key-value log that the writer had applied */
export function encodeRecordRun(
  run: RecordRunId,
  index: number,
  cursors: Iterable<RecordCursor>,
): ArchiveFile {
  const empty = { savedMs: run.startMs, afterMs: 0, expired: 0, batches: [] }
  const chunks = [...cursors].map((cursor) => ({ ...cursor, ...empty, offset: cursor.endOffset }))
  return seal('archiveRecords', recordRunKey(run), { index, chunks: tableOf(chunks) })
}

export function encodeRecordSegment(run: RecordRunId, chunks: readonly RecordChunk[]): ArchiveFile {
  const batches = chunks.flatMap((chunk) => chunk.batches)
  const body = Buffer.allocUnsafe(batches.reduce((sum, { length }) => sum + 4 + length, 0))
  let at = 0
  for (const batch of batches) {
    at = body.writeUInt32LE(batch.length, at)
    at += batch.copy(body, at)
  }
  const table = tableOf(chunks)
  const stamps = [chunks[0], chunks.at(-1)].map((chunk) => padded(chunk?.savedMs ?? 0))
  const key = `${recordRunFolder(run)}/${stamps.join('-')}-${table.length + body.length}.seg`
  return seal('archiveRecords', key, { index: 0, chunks: table }, body)
}

function tableOf(chunks: readonly RecordChunk[]): string {
  const rows = chunks.map((chunk) => ({ ...chunk, batches: chunk.batches.length }))
  return compressInline(Buffer.from(JSON.stringify(rows, withHexIds))).toString('base64')
}

/**
 * Decodes a run manifest or a segment.
 * @param isWhole is false to leave out the batches. The bytes may then end anywhere after the header.
 * @throws `data-corrupt`, or `program-too-old` for a newer version
 */
export function decodeRecordFile(
  file: ArchiveFile,
  isWhole = true,
): { index: number; chunks: RecordChunk[] } {
  const { index, chunks } = openHeader('archiveRecords', file, headerSchema)
  const nextBatch = isWhole ? batchReader(openBody(file)) : undefined
  try {
    const json = brotliDecompressSync(Buffer.from(chunks, 'base64'), {
      maxOutputLength: maxTableBytes,
    })
    const take = (length: number) => (nextBatch ? Array.from({ length }, nextBatch) : [])
    const rows = v.parse(tableSchema, parseJson(json.toString()))
    return { index, chunks: rows.map((row) => ({ ...row, batches: take(row.batches) })) }
  } catch {
    throw damaged(file.key, 'invalid header')
  }
}

function batchReader(body: Buffer): () => Buffer {
  let end = 0
  return () => {
    const start = end + 4
    end = start + body.readUInt32LE(end)
    if (end > body.length) throw new RangeError('the batch is truncated')
    return body.subarray(start, end)
  }
}
