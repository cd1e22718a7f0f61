import { deflateSync, inflateSync } from 'node:zlib'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import { requireReason } from '../../base/reason.js'
import { maxDateMs } from '../../base/time/point-in-time.js'
import { RevisionInfo, RevisionKind } from '../../wire/index.js'
import type { CapturedContents } from '../mvcc/index.js'
import type { BoltReader } from './bolt-reader.js'
import type { BoltBucket, BoltRow } from './bolt-writer.js'

/**
 * A bucket that only metastore reads. Its keys are 8-byte numbers, and all numbers are big-endian.
 *
 * - Key 0 is the header: format, revision, compacted revision and number of infos, 8 bytes each.
 * - Any other key is the first revision in its value: a zlib stream of metastore.v1.RevisionInfo
 *   messages in revision order, each preceded by its length in 4 bytes.
 *
 * A negative time is an uncertain one, negated. Format 1 has none. An import is a CLIENT revision
 * with `is_import`, because earlier releases reject a kind that they do not know.
 */
const bucketName = 'metastoreRevisionInfo'
const numberBytes = 8
const lengthBytes = 4
const headerBytes = 4 * numberBytes
/** A row is complete once it has this size before compression. */
const fullRowBytes = 64 * 1024
/** Leaves room for any author, since a user name must fit in a request. */
const maxRowBytes = 64 * 1024 * 1024
const recordedKinds = new Set<number>(Object.values(RevisionKind))
recordedKinds.delete(RevisionKind.UNKNOWN)
recordedKinds.delete(RevisionKind.IMPORT)

interface Revisions {
  readonly revision: number
  readonly compactedRevision: number
}

/**
 * Returns undefined if no revision has info. Reads the info once to measure it, because a
 * snapshot's size is announced first.
 */
export async function revisionInfoBucket(
  contents: Revisions & Pick<CapturedContents, 'revisionInfos'>,
): Promise<BoltBucket | undefined> {
  const most = { rows: 1, bytes: numberBytes + headerBytes, keyBytes: numberBytes }
  let infoCount = 0
  const format = currentFormat('backupRevisionInfo')
  for await (const infos of groups(contents.revisionInfos())) {
    most.rows++
    most.bytes += numberBytes + rowOf(infos).value.length
    infoCount += infos.count
  }
  if (infoCount === 0) return undefined
  const { revision, compactedRevision } = contents
  async function* rows() {
    yield [{ key: numbers(0), value: numbers(format, revision, compactedRevision, infoCount) }]
    for await (const infos of groups(contents.revisionInfos())) yield [rowOf(infos)]
  }
  return { name: bucketName, rows: rows(), most }
}

/** The uncompressed contents of a row. */
interface Group {
  readonly firstRevision: number
  readonly parts: Buffer[]
  count: number
  bytes: number
}

async function* groups(
  chunks: AsyncIterable<readonly RevisionInfo[]>,
): AsyncGenerator<Group, void> {
  let group: Group | undefined
  for await (const infos of chunks) {
    for (const info of infos) {
      group ??= { firstRevision: info.revision, parts: [], count: 0, bytes: 0 }
      const encoded = RevisionInfo.encode(
        info.kind === RevisionKind.IMPORT
          ? { ...info, kind: RevisionKind.CLIENT, isImport: true }
          : info,
      )
      const length = Buffer.allocUnsafe(lengthBytes)
      length.writeUInt32BE(encoded.length)
      group.parts.push(length, encoded)
      group.count++
      group.bytes += lengthBytes + encoded.length
      if (group.bytes < fullRowBytes) continue
      yield group
      group = undefined
    }
  }
  if (group !== undefined) yield group
}

function rowOf({ firstRevision, parts }: Group): BoltRow {
  return { key: numbers(firstRevision), value: deflateSync(Buffer.concat(parts), { level: 1 }) }
}

function numbers(...values: number[]): Buffer {
  const bytes = Buffer.allocUnsafe(values.length * numberBytes)
  for (const [at, value] of values.entries()) bytes.writeBigInt64BE(BigInt(value), at * numberBytes)
  return bytes
}

/**
 * Yields nothing if the history has changed since the bucket was written. etcd carries the bucket
 * along without updating it, so its revisions would have no time, and a lookup by time would skip
 * them.
 * @throws MetastoreError `data-corrupt`
 */
export async function* readRevisionInfos(
  bolt: BoltReader,
  current: Revisions,
): AsyncGenerator<RevisionInfo[], void> {
  if (!bolt.bucketNames.includes(bucketName)) return
  let header: Header | undefined
  let count = 0
  let previous = 1
  for await (const rows of bolt.rows(bucketName)) {
    for (const row of rows) {
      if (header === undefined) {
        header = decodeHeader(row)
        if (header.revision !== current.revision) return
        if (header.compactedRevision !== current.compactedRevision) return
        continue
      }
      const infos = decodeRow(row, previous, header)
      previous = infos.at(-1)?.revision ?? previous
      count += infos.length
      yield infos
    }
  }
  if (header === undefined) throw damaged('the header is missing')
  if (count !== header.count) throw damaged(`expected ${header.count} revisions, found ${count}`)
}

interface Header extends Revisions {
  readonly format: number
  readonly count: number
}

function decodeHeader({ key, value }: BoltRow): Header {
  if (!key.equals(numbers(0)) || value.length < numberBytes) throw damaged('the header is missing')
  const field = (at: number) => Number(value.readBigInt64BE(at * numberBytes))
  const format = field(0)
  if (format > currentFormat('backupRevisionInfo')) {
    const problem = newerFormatProblem('the snapshot', 'backupRevisionInfo', format)
    throw new MetastoreError('data-corrupt', problem)
  }
  if (format < 1 || value.length !== headerBytes) throw damaged('the header is malformed')
  return { format, revision: field(1), compactedRevision: field(2), count: field(3) }
}

/** The row's revisions must ascend from above `after`, up to the header's. */
function decodeRow({ value }: BoltRow, after: number, header: Header): RevisionInfo[] {
  const infos: RevisionInfo[] = []
  let previous = after
  try {
    const bytes = inflateSync(value, { maxOutputLength: maxRowBytes })
    if (bytes.length === 0) throw new Error('empty row')
    for (let at = 0; at < bytes.length;) {
      if (at >= fullRowBytes) throw new Error('oversized row')
      const start = at + lengthBytes
      at = start > bytes.length ? start : start + bytes.readUInt32BE(at)
      if (at > bytes.length) throw new Error('truncated row')
      const info = RevisionInfo.decode(bytes.subarray(start, at))
      requireValid(info, previous, header)
      previous = info.revision
      infos.push(info.isImport ? { ...info, kind: RevisionKind.IMPORT, isImport: undefined } : info)
    }
  } catch (error) {
    throw damaged(`after revision ${previous}: ${messageOf(error)}`, error)
  }
  return infos
}

function requireValid(info: RevisionInfo, after: number, header: Header): void {
  const { revision, timeMs, kind, reason } = info
  if (revision <= after || revision > header.revision)
    throw new Error(`unexpected revision ${revision}`)
  const leastMs = header.format === 1 ? 0 : -maxDateMs
  if (timeMs < leastMs || timeMs > maxDateMs) throw new Error(`invalid time ${timeMs}`)
  if (!recordedKinds.has(kind)) throw new Error(`invalid kind ${kind}`)
  requireReason(reason)
}

function damaged(problem: string, cause?: unknown): MetastoreError {
  return new MetastoreError('data-corrupt', `damaged revision info: ${problem}`, { cause })
}
