// The keys through which the instances of a fleet roll out a change:
//
//   record       what has worked and what has failed; the only key without a lease
//   queue/LEASE  a lock, which the instances that need the change pass one by one
//   turns/LEASE  an instance that is restarting, starting with an untried change or unhealthy with it; may name its host
//   ready-*      an attempt whose program is ready, for the rest of its first minute
//   up/LEASE     a queued instance whose probes succeed
//   down/LEASE   an instance whose probes fail with the last good values
//   retreat      the one unhealthy instance that is trying the last good values
//   verdict      how many instances may restart at once for a change, which is 0 if it has failed
//
// A rejection is in both the record and the verdict key, and either one halts the rollout.

import { createHash } from 'node:crypto'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { rangeOf } from '../../base/encoding/bytes.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import { folderOf } from '../../transfer/keys/prefix-rule.js'
import {
  FilterType,
  isAtRevision,
  type KeyValue,
  putOp,
  type RangeRequest,
  type RequestOp,
  rangeOp,
  SortOrder,
  SortTarget,
  type WatchCreateRequest,
} from '../../wire/index.js'
import {
  type Ownership,
  readPages,
  SingleStreamWatch,
  type StoreCalls,
} from '../concurrency/index.js'
import { changeRevisionOf, findChangeRevision } from '../config/change-revision.js'
import {
  hasSameContents,
  type PrefixEntry,
  type PrefixSnapshot,
} from '../config/prefix-snapshot.js'
import { parseReport, type SettingsState, stateOf } from './state/instance-report.js'
import { recordName, rolloutFolder } from './state/rollout-keys.js'
import {
  advance,
  isSameState,
  swept,
  type Traffic,
  verdictOn,
  type Witnesses,
} from './state/rollout-machine.js'
import {
  encodeRecord,
  parseRecord,
  type RolloutRecord,
  readyPrefix,
} from './state/rollout-record.js'

/** Nobody renews a verdict's lease, so that it outlives an instance that rejects and then dies. */
const verdictTtlSeconds = 3600
/** The turns or reports that one request lists. With more turns, no attempt counts as gone. */
const maxListed = 16
const format = currentFormat('rolloutVerdict')

/** The folder of a leased key with which an instance tells the fleet of its health. */
export type Mark = 'turns' | 'up' | 'down'

export interface FleetOptions {
  readonly calls: StoreCalls
  /** The prefix of the reports. */
  readonly under: string
  readonly prefixes: readonly string[]
  /** Returns the latest snapshot from the cluster if it has the same contents, or else this one. */
  newest(snapshot: PrefixSnapshot): PrefixSnapshot
  onWarning(message: string): void
}

/** The keys at one revision. */
export interface Reading {
  readonly revision: number
  /** Includes what follows from the other keys, and may not be stored yet. */
  readonly record: RolloutRecord
  readonly traffic: Omit<Traffic, 'width'>
  readonly witnesses: Witnesses
  /** Those that the turns and the open attempts name. */
  readonly hosts: readonly string[]
  /** Absent if the key has a newer format, and must be left alone. */
  readonly stored: RolloutRecord | undefined
  readonly writtenAt: number
  readonly verdict: KeyValue | undefined
}

/** A reading as it concerns one change. */
export interface ChangeReading extends Reading {
  /** The candidate's state if it has the same contents, or else the change's own. */
  readonly state: SettingsState
  readonly traffic: Traffic
}

export interface WriteOptions {
  readonly signal: CancelSignal
  /** Writes only while this is held. */
  readonly lock?: Ownership | undefined
  /** Also creates the key of a turn. */
  readonly turn?: { readonly id: string; readonly lease: bigint; readonly host: string } | undefined
}

/** Reads and writes those keys. It decides nothing, and does not retry. */
export class FleetKeys {
  readonly queue: Buffer
  readonly #options: FleetOptions
  readonly #folder: string
  /** The state under which a change is known, which may have been compacted since. */
  readonly #names = new WeakMap<PrefixSnapshot, SettingsState>()
  #problem: string | undefined

  constructor(options: FleetOptions) {
    const digest = createHash('sha256').update(JSON.stringify(options.prefixes)).digest('hex')
    this.#options = options
    this.#folder = rolloutFolder(folderOf(options.under), digest)
    this.queue = this.#key('queue')
  }

  async read(signal: CancelSignal): Promise<Reading> {
    const { calls, under, prefixes } = this.#options
    const reportFolder = folderOf(under)
    const success = [
      rangeOp({ key: this.#key(recordName) }),
      rangeOp({ key: this.#key('verdict') }),
      rangeOp({ ...rangeOf(`${this.#folder}queue/`), countOnly: true }),
      rangeOp({ ...rangeOf(`${this.#folder}turns/`), limit: maxListed }),
      rangeOp({ ...rangeOf(reportFolder), countOnly: true }),
      rangeOp({ ...rangeOf(`${reportFolder}.rollout/`), countOnly: true }),
      rangeOp({ ...rangeOf(this.#folder + readyPrefix), limit: maxListed }),
      ...['up/', 'down/', 'retreat'].map((name) =>
        rangeOp({ ...rangeOf(this.#folder + name), countOnly: true }),
      ),
    ]
    const { header, responses } = await calls.txn({ compare: [], success }, { signal })
    const [record, verdict, queue, turns, all, own, ready, up, down, retreat] = responses.map(
      (each) => each.responseRange,
    )
    const stored = this.#parse(record?.kvs[0])
    const known = stored ?? { prefixes, worked: [] }
    const leased = [turns, ready].flatMap((each) => each?.kvs ?? [])
    const ids = leased.map(({ key }) => key.toString().split('/').at(-1) ?? '')
    return {
      revision: header?.revision ?? 0,
      record: turns?.more || ready?.more ? known : swept(known, ids),
      traffic: {
        queued: queue?.count ?? 0,
        turns: turns?.count ?? 0,
        reports: (all?.count ?? 0) - (own?.count ?? 0),
      },
      witnesses: {
        up: up?.count ?? 0,
        down: down?.count ?? 0,
        isRetreating: Boolean(retreat?.count),
      },
      hosts: leased.map(({ value }) => value.toString()),
      stored,
      writtenAt: record?.kvs[0]?.modRevision ?? 0,
      verdict: verdict?.kvs[0],
    }
  }

  async about(
    change: PrefixSnapshot,
    reading: Reading,
    signal: CancelSignal,
  ): Promise<ChangeReading> {
    const { revision, verdict } = reading
    let { record } = reading
    const state = await this.#nameOf(change, record.candidate?.state, signal)
    const isLifted =
      isSameState(state, record.candidate?.state) &&
      (verdict?.modRevision ?? 0) <= (record.candidate?.liftedAt ?? 0)
    const width = isLifted
      ? undefined
      : (widthOf(verdict, state) ?? widthOf(verdict, stateOf(change)))
    if (width === 0) {
      const reason = 'the change has failed on another instance'
      record = advance(
        record,
        state,
        { type: 'failed', verdict: { kind: 'failed', reason } },
        revision,
      )
    }
    return { ...reading, record, state, traffic: { ...reading.traffic, width: width || undefined } }
  }

  /** Whether one of the oldest reports is from an instance of the fleet that served before this change. */
  async isServing(change: PrefixSnapshot, signal: CancelSignal): Promise<boolean> {
    const { calls, under, prefixes } = this.#options
    const oldest = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND, limit: maxListed }
    const { kvs } = await calls.range({ ...rangeOf(folderOf(under)), ...oldest }, { signal })
    const changedAt = changeRevisionOf(change)
    return kvs.some(({ value, lease, createRevision }) => {
      const parsed = parseReport(value.toString())
      const report = 'report' in parsed && lease !== 0n ? parsed.report : undefined
      // An instance that has returned to its cached values names no running state.
      const isUp = report?.running ?? (createRevision < changedAt && !report?.exited)
      return isUp && JSON.stringify(report?.prefixes) === JSON.stringify(prefixes)
    })
  }

  /** Returns false if the record has changed since the reading. Without news, it sends nothing. */
  async write(reading: Reading, record: RolloutRecord, options: WriteOptions): Promise<boolean> {
    const { calls } = this.#options
    const { signal, lock, turn } = options
    const { stored, verdict } = reading
    const { candidate } = record
    const key = this.#key(recordName)
    const text = encodeRecord(record)
    const success: RequestOp[] = []
    if (stored && text !== encodeRecord(stored))
      success.push(putOp({ key, value: Buffer.from(text) }))
    if (turn !== undefined) {
      const { id, lease, host } = turn
      const name = id.startsWith(readyPrefix) ? id : `turns/${id}`
      success.push(putOp({ key: this.#key(name), value: Buffer.from(host), lease }))
    }
    const width = candidate && widthOf(verdict, candidate.state)
    const wasRejected = width === 0 || (stored && candidate && verdictOn(stored, candidate.state))
    const rejects = candidate?.verdict !== undefined && !wasRejected
    if (rejects) success.push(await this.#putVerdict(candidate.state, 0, signal))
    if (success.length === 0) return true
    const request = { compare: [isAtRevision(key, reading.writtenAt)], success }
    const response = await (lock?.txnIfHeld(calls, request, { signal }) ??
      calls.txn(request, { signal }))
    // A verdict that is newer than the candidate may be about a change that the record lacks.
    const isObsolete =
      width === undefined
        ? (verdict?.modRevision ?? 0) <= (candidate?.state.revision ?? 0)
        : width === 0 && candidate?.verdict === undefined
    if (response.succeeded && (rejects || isObsolete)) await this.deleteVerdict(reading)
    return response.succeeded
  }

  async putMark(mark: Mark, lease: bigint, signal: CancelSignal): Promise<void> {
    await this.#options.calls.put({ key: this.#key(`${mark}/${turnId(lease)}`), lease }, { signal })
  }

  /** Returns false if another instance has begun a retreat. */
  async claimRetreat(lease: bigint, signal: CancelSignal): Promise<boolean> {
    const key = this.#key('retreat')
    const request = { compare: [isAtRevision(key, 0)], success: [putOp({ key, lease })] }
    return (await this.#options.calls.txn(request, { signal })).succeeded
  }

  /** Lets the others follow, unless the verdict key has changed since the reading. */
  async setWidth(
    { state, verdict }: ChangeReading,
    width: number,
    lock: Ownership,
    signal: CancelSignal,
  ): Promise<void> {
    const compare = [isAtRevision(this.#key('verdict'), verdict?.modRevision ?? 0)]
    const success = [await this.#putVerdict(state, width, signal)]
    await lock.txnIfHeld(this.#options.calls, { compare, success }, { signal })
  }

  /** A newer verdict has another lease, and stays. After a failure, the key expires. */
  async deleteVerdict({ verdict }: Reading): Promise<void> {
    if (!verdict?.lease) return
    await this.#options.calls.leaseRevoke({ id: verdict.lease }).catch(() => {})
  }

  /**
   * Reads the keys of an earlier state. Its revision is often compacted long before the next change,
   * so the oldest revision that is left may still have them.
   */
  async recover(
    state: SettingsState,
    reading: Reading,
    signal: CancelSignal,
  ): Promise<PrefixSnapshot | undefined> {
    const { calls } = this.#options
    const isKept = (revision: number): Promise<boolean> =>
      calls.range({ key: this.#key(recordName), countOnly: true, revision }, { signal }).then(
        () => true,
        (error: unknown) => (hasCode(error, 'compacted') ? false : Promise.reject(error)),
      )
    let [lost, kept] = [state.revision, reading.revision]
    if (await isKept(lost)) kept = lost
    while (kept - lost > 1) {
      const middle = Math.floor((lost + kept) / 2)
      if (await isKept(middle)) kept = middle
      else lost = middle
    }
    const snapshot = await this.#snapshotAt({ ...state, revision: kept }, signal)
    if (snapshot === undefined) return undefined
    return { ...snapshot, revision: state.revision, changedAt: await this.date(state, signal) }
  }

  /** See {@link findChangeRevision}. */
  date(
    state: SettingsState,
    signal: CancelSignal,
    earlier?: SettingsState,
  ): Promise<number | undefined> {
    const { calls, prefixes } = this.#options
    return findChangeRevision(state, {
      ranges: prefixes.map((prefix) => rangeOf(prefix)),
      read: (request) => calls.range(request, { signal }),
      isThorough: false,
      earlier,
    })
  }

  /** Returns undefined if the revision is compacted, or has other marks, as in another history. */
  async #snapshotAt(
    state: SettingsState,
    signal: CancelSignal,
  ): Promise<PrefixSnapshot | undefined> {
    const { calls, prefixes } = this.#options
    const { revision } = state
    const read = (request: Partial<RangeRequest>) =>
      calls.range({ ...request, revision }, { signal })
    const layerOf = async (prefix: string): Promise<PrefixEntry[]> => {
      const pages: (readonly KeyValue[])[] = []
      for await (const { kvs } of readPages(read, rangeOf(prefix))) pages.push(kvs)
      return pages.flat().map(({ key, value, modRevision }) => ({ key, value, modRevision }))
    }
    try {
      const snapshot = {
        revision,
        fromCache: false,
        layers: await Promise.all(prefixes.map(layerOf)),
      }
      return isSameState(state, stateOf(snapshot)) ? snapshot : undefined
    } catch (error) {
      if (hasCode(error, 'compacted', 'future-revision')) return undefined
      throw error
    }
  }

  untilTurnEnds({ revision }: Reading, signal: CancelSignal): Promise<void> {
    const request = { ...rangeOf(`${this.#folder}turns/`), filters: [FilterType.NOPUT] }
    return this.#untilEvent(request, revision, signal)
  }

  untilRecordChanges({ revision }: Reading, signal: CancelSignal): Promise<void> {
    return this.#untilEvent({ key: this.#key(recordName) }, revision, signal)
  }

  /** Also resolves if `signal` aborts. */
  async #untilEvent(
    request: Partial<WatchCreateRequest>,
    after: number,
    signal: CancelSignal,
  ): Promise<void> {
    const { calls } = this.#options
    const watch = new SingleStreamWatch(calls, { ...request, startRevision: after + 1 }, { signal })
    await watch.next().finally(() => watch.close())
  }

  /** Marks change with a rewrite of the same value, as by the owner of a leased key. */
  async #nameOf(
    change: PrefixSnapshot,
    candidate: SettingsState | undefined,
    signal: CancelSignal,
  ): Promise<SettingsState> {
    const own = stateOf(this.#options.newest(change))
    const isCandidate = async (state: SettingsState): Promise<boolean> => {
      const names = [own, stateOf(change), this.#names.get(change)]
      if (names.some((name) => isSameState(state, name))) return true
      const snapshot = await this.#snapshotAt(state, signal)
      return snapshot !== undefined && hasSameContents(snapshot, change)
    }
    const state = candidate && (await isCandidate(candidate)) ? candidate : own
    this.#names.set(change, state)
    return state
  }

  #parse(key: KeyValue | undefined): RolloutRecord | undefined {
    const { prefixes, onWarning } = this.#options
    const parsed = key && parseRecord(key.value.toString(), key.modRevision)
    const empty = { prefixes, worked: [] }
    if (parsed === undefined) return empty
    if ('record' in parsed) {
      return JSON.stringify(parsed.record.prefixes) === JSON.stringify(prefixes)
        ? parsed.record
        : empty
    }
    if (parsed.problem !== this.#problem) {
      onWarning(`ignoring ${quote(this.#folder + recordName)}: ${parsed.problem}`)
    }
    this.#problem = parsed.problem
    return parsed.isNewer ? undefined : empty
  }

  async #putVerdict(state: SettingsState, width: number, signal: CancelSignal): Promise<RequestOp> {
    const { id: lease } = await this.#options.calls.leaseGrant(
      { ttl: verdictTtlSeconds },
      { signal },
    )
    const value = Buffer.from(
      JSON.stringify({ format, change: JSON.stringify(state.marks), width }),
    )
    return putOp({ key: this.#key('verdict'), value, lease })
  }

  #key(name: string): Buffer {
    return Buffer.from(this.#folder + name)
  }
}

/** The name of a turn's key, and the ID of its attempt. */
export function turnId(lease: bigint): string {
  return lease.toString(16)
}

/** Returns undefined unless the key is a readable verdict on this state. */
function widthOf(verdict: KeyValue | undefined, { marks }: SettingsState): number | undefined {
  const fields: Record<string, unknown> = Object(verdict && parseJson(verdict.value.toString()))
  const { width } = fields
  const isValid = fields.format === format && typeof width === 'number' && width >= 0
  return isValid && fields.change === JSON.stringify(marks) ? width : undefined
}
