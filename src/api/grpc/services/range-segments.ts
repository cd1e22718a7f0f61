import type { Claimant } from '../../../base/budgets/fair-budget.js'
import { invariant } from '../../../base/errors/errors.js'
import { chunkBytes, type Segment, type SegmentedMessage } from '../../../net/rpc/large-response.js'
import type { RevisionReader, Store } from '../../../store/store.js'
import {
  KeyValue,
  type RangeRequest,
  type RangeResponse,
  Reader,
  SortTarget,
} from '../../../wire/index.js'

/** The tag of `RangeResponse.kvs`. */
const kvsTag = 18

/** Splits an encoded range response. If it is sorted by key, its segments can be read again. */
export function segmentRange(
  store: Store,
  request: RangeRequest,
  { header }: RangeResponse,
  parts: readonly Buffer[],
): SegmentedMessage {
  const runs = parts.flatMap(runsOf)
  if (request.sortTarget !== SortTarget.KEY || header === undefined) {
    return { segments: runs.map(({ bytes }) => ({ sizeBytes: bytes.length, bytes })) }
  }
  const source = store.revisionReader(request.revision > 0 ? request.revision : header.revision)
  const segments = runs.map(({ bytes, lastAt }) =>
    bytes[0] === kvsTag
      ? new KeySegment(source, request, bytes, lastAt)
      : { sizeBytes: bytes.length, bytes: Buffer.from(bytes) },
  )
  return { segments, source }
}

/** Fields with one tag that fit in a chunk, or a single larger one. */
interface Run {
  readonly bytes: Buffer
  /** The offset of the last field. */
  readonly lastAt: number
}

function runsOf(part: Buffer): Run[] {
  const runs: Run[] = []
  let start = 0
  let last = 0
  const finish = (end: number): void => {
    if (end > start) runs.push({ bytes: part.subarray(start, end), lastAt: last - start })
    start = end
  }
  for (const reader = new Reader(part); reader.more();) {
    const at = reader.offset
    reader.skip(reader.tag())
    if (part[at] !== part[start] || reader.offset - start > chunkBytes) finish(at)
    last = at
  }
  finish(part.length)
  return runs
}

class KeySegment implements Segment {
  readonly sizeBytes: number
  bytes: Buffer | undefined
  readonly #source: RevisionReader
  readonly #request: RangeRequest
  /** The lowest and the highest key. Strings refer to no buffer of the response. */
  readonly #bounds: readonly string[]

  constructor(source: RevisionReader, request: RangeRequest, bytes: Buffer, lastAt: number) {
    this.sizeBytes = bytes.length
    this.bytes = bytes
    this.#source = source
    this.#request = request
    this.#bounds = [firstKeyOf(bytes), firstKeyOf(bytes.subarray(lastAt))].sort()
  }

  async reload(claimant: Claimant): Promise<Buffer> {
    const [low = '', high = ''] = this.#bounds
    const key = Buffer.from(low, 'latin1')
    const rangeEnd = Buffer.from(`${high}\0`, 'latin1')
    const bytes = await this.#source.read({ ...this.#request, key, rangeEnd, limit: 0 }, claimant)
    invariant(bytes.length === this.sizeBytes, 'a revision reads the same every time')
    return bytes
  }
}

function firstKeyOf(fields: Buffer): string {
  const reader = new Reader(fields)
  reader.tag()
  return KeyValue.fromEncoded(reader.bytes()).key.toString('latin1')
}
