import { emptyBuffer } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { EngineReplacement, EngineView, Row } from '../engine/engine.js'
import { KeyIndex } from './key-index/key-index.js'
import { ChangeCensus, emptyTally } from './reads/change-census.js'
import type { CommittedReader } from './reads/committed-reader.js'
import type { Release } from './release.js'
import { requireStoredInfo } from './revision-info/lost-rows.js'
import { readRows } from './rows/row-reader.js'
import {
  changeRow,
  decodeMeta,
  isChangeRow,
  type Meta,
  metaRow,
  savedIndexRow,
  snapshotMetadataRow,
} from './rows/rows.js'
import { requireSingleRows, TableCensus, type TableSizes } from './rows/table-census.js'
import { indexChange, readStoredState, type StoredState } from './stored-state.js'

const chunkBytes = 1024 * 1024
/** Headroom for the last row of a chunk, which may exceed the target size. */
const spareBytes = 16 * 1024

/** A point-in-time view of the rows, for a snapshot. */
export interface CapturedRows {
  /** See {@link encodeRows}. Throws instead of ending if a row is missing. */
  readonly chunks: AsyncGenerator<Buffer>
  /** Idempotent. */
  close(): void
}

interface RowCheck {
  add(row: Row): void
  verify(): Promise<void>
}

/** Call in the same tick as `meta` and `tableSizes` were read. The result owns `reader`. */
export function captureRows(
  reader: CommittedReader,
  meta: Meta,
  tableSizes: TableSizes,
): CapturedRows {
  const view = reader.hold()
  const changes = new ChangeCensus(reader, meta.revision, meta.compactedRevision)
  const tally = emptyTally()
  const tables = new TableCensus(tableSizes)
  const singleRows: string[] = []
  const chunks = encodeRows(view, {
    add(row) {
      if (isChangeRow(row.key)) changes.add(tally, row)
      else if (row.key.length === 1) singleRows.push(row.key)
      else tables.add(row.key)
    },
    async verify() {
      const pause = async () => reader.pause?.()
      if (!tables.isComplete) await requireStoredInfo(view, pause)
      tables.verify()
      requireSingleRows(view, singleRows)
      await changes.verify(tally, pause)
    },
  })
  return { chunks, close: () => reader.close() }
}

/**
 * Encodes a view's rows in chunks of about 1 MiB: key length (4), key, value length (4), value.
 * Omits member-local rows: the saved index, snapshot metadata and the changes of a partially
 * applied entry.
 */
export async function* encodeRows(view: EngineView, check?: RowCheck): AsyncGenerator<Buffer> {
  const piece = new RowEncoder()
  const unfinished = changeRow(decodeMeta(view.get(metaRow)).revision + 1, 0)
  for await (const rows of readRows(view, { gte: '', lt: undefined, priority: 'background' })) {
    for (const row of rows) {
      if (row.key === snapshotMetadataRow || row.key === savedIndexRow) continue
      if (row.key >= unfinished && isChangeRow(row.key)) continue
      check?.add(row)
      piece.add(row)
      if (piece.length >= chunkBytes) yield piece.take()
    }
  }
  await check?.verify()
  if (piece.length > 0) yield piece.take()
}

export interface ReceivedRows {
  readonly index: number
  /** The output of {@link encodeRows}. Each chunk contains whole rows. */
  readonly chunks: AsyncIterable<Buffer>
  /** The Raft node's snapshot metadata, stored with the rows. */
  readonly metadata?: Buffer | undefined
}

/** A snapshot that is stored but not yet installed. */
export interface ReceivedState extends StoredState {
  readonly index: KeyIndex
}

/**
 * Fills and finishes `replacement`, building the key index in the same pass.
 * @throws MetastoreError from {@link readStoredState}, or any error from `replacement` or `chunks`
 */
export async function receiveState(
  replacement: EngineReplacement,
  { index, chunks, metadata }: ReceivedRows,
  release: Release,
): Promise<ReceivedState> {
  const keys = new KeyIndex()
  let unreadable: MetastoreError | undefined
  for await (const rows of decodeChunks(chunks)) {
    unreadable ??= indexChanges(keys, rows)
    await replacement.add(rows)
  }
  if (metadata !== undefined) {
    await replacement.add(new Map([[snapshotMetadataRow, metadata]]))
  }
  await replacement.finish(index)
  // Check the version first: rows from a newer release may be undecodable without being corrupt.
  const stored = await readStoredState(replacement, release)
  if (unreadable !== undefined) throw unreadable
  return { ...stored, index: keys }
}

async function* decodeChunks(chunks: AsyncIterable<Buffer>): AsyncGenerator<Map<string, Buffer>> {
  let lastKey = ''
  for await (const chunk of chunks) {
    const rows = decodeRows(chunk)
    for (const key of rows.keys()) {
      if (key <= lastKey) throw new MetastoreError('data-corrupt', 'snapshot rows are out of order')
      lastKey = key
    }
    yield rows
  }
}

/** Returns an error if a change cannot be decoded. */
function indexChanges(keys: KeyIndex, rows: Map<string, Buffer>): MetastoreError | undefined {
  try {
    for (const [key, value] of rows) if (isChangeRow(key)) indexChange(keys, { key, value })
    return undefined
  } catch (cause) {
    if (!hasCode(cause, 'malformed-message')) throw cause
    return new MetastoreError('data-corrupt', 'snapshot contains a corrupt key-value row', {
      cause,
    })
  }
}

/** Accumulates encoded rows into a chunk. */
export class RowEncoder {
  length = 0
  #bytes: Buffer = emptyBuffer

  add({ key, value }: Row): void {
    this.#ensureCapacity(8 + key.length + value.length)
    const bytes = this.#bytes
    const keyEnd = this.length + 4 + key.length
    bytes.writeUInt32LE(key.length, this.length)
    bytes.write(key, this.length + 4, 'latin1')
    bytes.writeUInt32LE(value.length, keyEnd)
    bytes.set(value, keyEnd + 4)
    this.length = keyEnd + 4 + value.length
  }

  take(): Buffer {
    const taken = this.#bytes.subarray(0, this.length)
    this.#bytes = emptyBuffer
    this.length = 0
    return taken
  }

  #ensureCapacity(bytes: number): void {
    const needed = this.length + bytes
    if (needed <= this.#bytes.length) return
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, chunkBytes + spareBytes))
    larger.set(this.#bytes.subarray(0, this.length))
    this.#bytes = larger
  }
}

export function decodeRows(chunk: Buffer): Map<string, Buffer> {
  const rows = new Map<string, Buffer>()
  let at = 0
  while (at < chunk.length) {
    const keyEnd = endOfPart(chunk, at)
    const valueEnd = endOfPart(chunk, keyEnd)
    rows.set(chunk.toString('latin1', at + 4, keyEnd), chunk.subarray(keyEnd + 4, valueEnd))
    at = valueEnd
  }
  return rows
}

function endOfPart(chunk: Buffer, at: number): number {
  const end = at + 4 <= chunk.length ? at + 4 + chunk.readUInt32LE(at) : Number.POSITIVE_INFINITY
  if (end <= chunk.length) return end
  throw new MetastoreError('data-corrupt', 'snapshot chunk ends in the middle of a row')
}
