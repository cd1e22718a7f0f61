import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { MemberId } from '../../../consensus/raft/index.js'
import { ByteReader, ByteWriter } from '../../../consensus/wal/format.js'
import { endOffsetOf, type RecordBatch } from '../records/record-store.js'
import type { Records } from '../records/records.js'
import { historyOf } from './rebuild-plan.js'
import { type SurveyOptions, withTimeout } from './replica-reports.js'

const prefix = Buffer.from('batches')
/** Asks a damaged replica for what it can still read. Only a seed may use such batches. */
const remainsPrefix = Buffer.from('remains')
const requestBytes = prefix.length + 16
const responseBytes = 1024 * 1024

/** Asks for committed batches from `offset`, or from the first retained record if that is later. */
interface BatchRequest {
  readonly offset: number
  /** Only a replica in the same history as this term has the same records. */
  readonly term: number
  readonly ofRemains?: boolean | undefined
}

/** `blocked`: the member's own files are damaged at or before the offset. */
export type FetchFailure = 'silent' | 'blocked'

/** Returns no batches if the member does not have them. */
export async function fetchBatches(
  member: MemberId,
  { offset, term, ofRemains }: BatchRequest,
  options: SurveyOptions,
): Promise<RecordBatch[] | FetchFailure> {
  const writer = new ByteWriter()
  writer.bytes(ofRemains ? remainsPrefix : prefix)
  writer.uint53(offset)
  writer.uint53(term)
  try {
    const response = await withTimeout(options, (signal) =>
      options.transport.sendRequest(member, Buffer.from(writer.view()), signal),
    )
    const batches: RecordBatch[] = []
    for (const reader = new ByteReader(response); reader.remaining > 0;) {
      batches.push({ baseOffset: reader.uint53(), data: reader.bytes(reader.uint32()) })
    }
    return batches
  } catch (error) {
    return hasCode(error, 'data-corrupt') ? 'blocked' : 'silent'
  }
}

/** @throws MetastoreError `partition-leaderless` if the member stops responding */
export async function* allBatchesOf(
  member: MemberId,
  request: Omit<BatchRequest, 'offset'>,
  options: SurveyOptions,
): AsyncGenerator<RecordBatch> {
  for (let offset = 0; ;) {
    const batches = await fetchBatches(member, { ...request, offset }, options)
    if (typeof batches === 'string') throw new MetastoreError('partition-leaderless')
    const last = batches.at(-1)
    if (last === undefined) return
    yield* batches
    offset = endOffsetOf(last)
  }
}

/** Returns undefined for any other request. */
export function decodeBatchRequest(bytes: Buffer): BatchRequest | undefined {
  const start = bytes.subarray(0, prefix.length)
  const ofRemains = start.equals(remainsPrefix)
  if (bytes.length !== requestBytes || !(ofRemains || start.equals(prefix))) return
  const reader = new ByteReader(bytes.subarray(prefix.length))
  return { offset: reader.uint53(), term: reader.uint53(), ofRemains }
}

/**
 * Responds with the batches up to the first unreadable one.
 * @throws MetastoreError `data-corrupt` if there are none
 */
export async function serveBatches(
  request: BatchRequest,
  { records, term }: { readonly records: Records; readonly term: number },
): Promise<Buffer> {
  const writer = new ByteWriter()
  if (historyOf(request.term) !== historyOf(term)) return writer.view()
  const offset = Math.max(request.offset, records.firstOffset)
  const reader = {
    nextOffset: offset,
    isFull: false,
    add(batch: RecordBatch): void {
      reader.isFull = writer.length > 0 && writer.length + batch.data.length > responseBytes
      if (reader.isFull) return
      putBatch(writer, batch)
      reader.nextOffset = endOffsetOf(batch)
    },
  }
  await records.readInto(reader).catch((error: unknown) => {
    if (writer.length === 0 && !hasCode(error, 'offset-out-of-range')) throw error
  })
  return writer.view()
}

/** Serves a damaged replica's readable batches. Consecutive requests read its files only once. */
export class RemainsServer {
  readonly #open: () => AsyncIterator<RecordBatch>
  #cursor: { offset: number; batches: AsyncIterator<RecordBatch>; next: RecordBatch } | undefined

  constructor(open: () => AsyncIterator<RecordBatch>) {
    this.#open = open
  }

  async serve(from: number): Promise<Buffer> {
    const cursor = this.#cursor?.offset === from ? this.#cursor : undefined
    this.#cursor = undefined
    const batches = cursor?.batches ?? this.#open()
    const writer = new ByteWriter()
    let next: RecordBatch | undefined = cursor?.next ?? (await batches.next()).value
    for (let offset = from; next !== undefined; next = (await batches.next()).value) {
      if (next.baseOffset < offset) continue
      if (writer.length > 0 && writer.length + next.data.length > responseBytes) {
        this.#cursor = { offset, batches, next }
        break
      }
      putBatch(writer, next)
      offset = endOffsetOf(next)
    }
    return writer.view()
  }
}

function putBatch(writer: ByteWriter, { baseOffset, data }: RecordBatch): void {
  writer.uint53(baseOffset)
  writer.uint32(data.length)
  writer.bytes(data)
}
