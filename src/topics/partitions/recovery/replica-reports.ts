import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../../base/time/clock.js'
import type { Transport } from '../../../consensus/driver/index.js'
import type { Configuration, LogPosition, MemberId } from '../../../consensus/raft/index.js'
import {
  ByteReader,
  ByteWriter,
  putConfiguration,
  takeConfiguration,
} from '../../../consensus/wal/format.js'

const kinds = ['inspect', 'damaged', 'fence', 'seed'] as const
const states = ['intact', 'damaged', 'copying'] as const

/** A request between the replicas of a group, outside Raft. The response is a report. */
export interface ReportRequest {
  /**
   * `inspect`: changes nothing.
   * `damaged`: the sender has left Raft.
   * `fence`: the receiver durably enters `term`, so that it acknowledges nothing in earlier terms.
   * `seed`: the partition restarts in `term` from the receiver's data, accepting any loss.
   */
  readonly kind: (typeof kinds)[number]
  readonly term: number
}

export interface ReplicaReport {
  /** `copying`: damaged, but its rebuild has begun. */
  readonly state: (typeof states)[number]
  readonly term: number
  /** The end of the log. */
  readonly last: LogPosition
  readonly applied: LogPosition
  /** The offset after the last committed record that it has, or can salvage. */
  readonly endOffset: number
  /** For a damaged replica, the size of what it can salvage. */
  readonly sizeBytes: number
  /** The applied configuration, followed by those that the rest of the log would establish. */
  readonly configurations: readonly Configuration[]
}

export type Reports = ReadonlyMap<MemberId, ReplicaReport>

export interface ReplicaReports {
  readonly reports: Reports
  /** Whether a member runs a release that does not know these requests. */
  readonly hasOldRelease: boolean
}

export interface SurveyOptions {
  readonly transport: Transport
  readonly clock: Clock
  readonly timeoutMs: number
  readonly signal?: CancelSignal | undefined
}

/** Sends `request` to all `members` at once. Those that fail or time out are left out. */
export function survey(
  members: Iterable<MemberId>,
  request: ReportRequest,
  options: SurveyOptions,
): Promise<ReplicaReports> {
  const writer = new ByteWriter()
  writer.uint8(kinds.indexOf(request.kind))
  writer.uint53(request.term)
  const bytes = Buffer.from(writer.view())
  const { transport } = options
  return withTimeout(options, async (source) => {
    const reports = new Map<MemberId, ReplicaReport>()
    let hasOldRelease = false
    const ask = async (member: MemberId) => {
      try {
        reports.set(member, decodeReport(await transport.sendRequest(member, bytes, source)))
      } catch (error) {
        hasOldRelease ||= hasCode(error, 'malformed-message')
      }
    }
    await Promise.all([...members].map(ask))
    return { reports, hasOldRelease }
  })
}

export function withTimeout<T>(
  { clock, timeoutMs, signal }: SurveyOptions,
  work: (signal: CancelSignal) => Promise<T>,
): Promise<T> {
  const timeoutError = () => new MetastoreError('request-timed-out')
  return withDeadline({ clock, timeoutMs, signal, timeoutError }, work)
}

const requestBytes = 9

/** Returns undefined for any other request. */
export function decodeReportRequest(bytes: Buffer): ReportRequest | undefined {
  if (bytes.length !== requestBytes) return undefined
  const reader = new ByteReader(bytes)
  const kind = kinds[reader.uint8()]
  return kind && { kind, term: reader.uint53() }
}

export function encodeReport(report: ReplicaReport): Buffer {
  const { state, term, last, applied, endOffset, sizeBytes, configurations } = report
  const writer = new ByteWriter()
  writer.uint8(states.indexOf(state))
  for (const number of [term, last.index, last.term, applied.index, applied.term, endOffset]) {
    writer.uint53(number)
  }
  writer.uint53(sizeBytes)
  writer.uint32(configurations.length)
  for (const configuration of configurations) putConfiguration(writer, configuration)
  return Buffer.from(writer.view())
}

/** Ignores trailing bytes, which later releases may add. */
function decodeReport(bytes: Buffer): ReplicaReport {
  const reader = new ByteReader(bytes)
  const state = states[reader.uint8()] ?? 'damaged'
  const term = reader.uint53()
  const last = { index: reader.uint53(), term: reader.uint53() }
  const applied = { index: reader.uint53(), term: reader.uint53() }
  const endOffset = reader.uint53()
  const sizeBytes = reader.uint53()
  const configurations: Configuration[] = []
  for (let left = reader.uint32(); left > 0; left--) configurations.push(takeConfiguration(reader))
  return { state, term, last, applied, endOffset, sizeBytes, configurations }
}
