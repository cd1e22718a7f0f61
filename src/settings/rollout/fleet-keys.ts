import { createHash } from 'node:crypto'
import { type CancelSignal, withLinkedSource } from '../../base/async/cancel-signal.js'
import { rangeOf } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, hasCode } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { readPages, SingleStreamWatch, type StoreCalls } from '../../client/concurrency/index.js'
import type { KeyRange } from '../../client/keys.js'
import { folderOf } from '../../transfer/keys/prefix-rule.js'
import {
  isAtRevision,
  isUnwrittenSince,
  type KeyValue,
  putOp,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from '../../wire/index.js'
import type { Member } from '../fleet/fleet-members.js'
import { isSameState, parseReport, type SettingsState, stateOf } from '../fleet/instance-report.js'
import { recordName, rolloutFolder } from '../fleet/rollout-keys.js'
import {
  encodeRecord,
  parseRecord,
  type RolloutRecord,
  recordLimits,
} from '../fleet/rollout-record.js'
import { findChangeRevision } from '../source/change-revision.js'
import { type PrefixSnapshot, prefixEntryOf } from '../source/prefix-snapshot.js'

/** A proxy can hide a restore, after which a watch misses changes, so the keys are also polled. */
const recheckMs = 30_000
/** How many older reports one request of an election reads. */
const electionPage = 16

export interface FleetOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  /** The prefix of the reports. */
  readonly under: string
  readonly prefixes: readonly string[]
}

export interface RecordReading {
  readonly revision: number
  /** Absent if the key is missing, damaged or from another cluster. */
  readonly record: RolloutRecord | undefined
  readonly writtenAt: number
}

export interface FleetReading extends RecordReading {
  /** Oldest first. */
  readonly members: readonly ReportedMember[]
}

interface ReportedMember extends Member {
  readonly running: SettingsState | undefined
}

/** Reads and writes a fleet's record, reports and earlier settings. It decides nothing, and does not retry. */
export class FleetKeys {
  readonly #options: FleetOptions
  readonly #folder: string
  readonly #record: Buffer

  constructor(options: FleetOptions) {
    const digest = createHash('sha256').update(JSON.stringify(options.prefixes)).digest('hex')
    this.#options = options
    this.#folder = folderOf(options.under)
    this.#record = Buffer.from(rolloutFolder(this.#folder, digest) + recordName)
  }

  /** @throws MetastoreError `configuration-invalid` if the record has a newer format */
  async readRecord(signal: CancelSignal): Promise<RecordReading> {
    const { kvs, header } = await this.#options.calls.range({ key: this.#record }, { signal })
    return this.#readingOf(kvs[0], header?.revision ?? 0)
  }

  /** Reads the record and the reports at one revision. It throws like {@link readRecord}. */
  async readFleet(signal: CancelSignal): Promise<FleetReading> {
    const { kvs, revision } = await this.#readAll(this.#folder, {}, signal)
    const record = kvs.find(({ key }) => key.equals(this.#record))
    const members = kvs
      .sort((a, b) => a.createRevision - b.createRevision)
      .flatMap((each) => this.#memberOf(each) ?? [])
    return { ...this.#readingOf(record, revision), members }
  }

  /** Returns false if the record or a report has been written since the reading. */
  async write(
    { revision, writtenAt }: FleetReading,
    record: RolloutRecord,
    signal: CancelSignal,
  ): Promise<boolean> {
    const key = this.#record
    const compare = [
      isAtRevision(key, writtenAt),
      isUnwrittenSince(rangeOf(this.#folder), revision),
    ]
    const success = [putOp({ key, value: Buffer.from(encodeRecord(record)) })]
    return (await this.#options.calls.txn({ compare, success }, { signal })).succeeded
  }

  /**
   * Resolves with true if this instance has the oldest report of its fleet. Otherwise it resolves with
   * false once that may have changed. Each instance watches only its predecessor.
   */
  async elect(name: string, signal: CancelSignal): Promise<boolean> {
    const { calls } = this.#options
    const own = { key: Buffer.from(this.#folder + name) }
    const { kvs, header } = await calls.range(own, { signal })
    const revision = header?.revision ?? 0
    const predecessor = kvs[0] && (await this.#predecessorOf(kvs[0], signal))
    if (kvs[0] !== undefined && predecessor === undefined) return true
    const isAlive = (report: KeyValue): boolean => this.#memberOf(report)?.hasLeft === false
    if (predecessor === undefined) await this.#untilChanged(own, revision, signal)
    else await this.#untilChanged({ key: predecessor.key }, revision, signal, isAlive)
    return false
  }

  untilRecordChanges({ revision }: RecordReading, signal: CancelSignal): Promise<void> {
    return this.#untilChanged({ key: this.#record }, revision, signal)
  }

  untilFleetChanges({ revision }: RecordReading, signal: CancelSignal): Promise<void> {
    return this.#untilChanged(rangeOf(this.#folder), revision, signal)
  }

  /**
   * Reads the keys of a state. Returns undefined if they are compacted, or have other marks, as in
   * another history. A state is often compacted long before the next change, so the oldest revision
   * that is left may still have its keys.
   * @param now a revision that is not compacted
   */
  async readState(
    state: SettingsState,
    now: number,
    signal: CancelSignal,
  ): Promise<PrefixSnapshot | undefined> {
    const { prefixes } = this.#options
    const revision = await this.#oldestKept(state.revision, now, signal)
    const layerOf = async (prefix: string) => {
      const { kvs } = await this.#readAll(prefix, { revision }, signal)
      return kvs.map(prefixEntryOf)
    }
    const layers = await Promise.all(prefixes.map(layerOf))
    if (!isSameState(state, stateOf({ revision, layers }))) return undefined
    return this.dated({ revision: state.revision, fromCache: false, layers }, undefined, signal)
  }

  /** Adds the revision by which messages name the keys. See {@link findChangeRevision}. */
  async dated(
    snapshot: PrefixSnapshot,
    earlier: SettingsState | undefined,
    signal: CancelSignal,
  ): Promise<PrefixSnapshot> {
    const { calls, prefixes } = this.#options
    const changedAt = await findChangeRevision(stateOf(snapshot), {
      ranges: prefixes.map((prefix) => rangeOf(prefix)),
      read: (request) => calls.range(request, { signal }),
      isThorough: false,
      earlier,
    })
    return { ...snapshot, changedAt }
  }

  async #oldestKept(wanted: number, now: number, signal: CancelSignal): Promise<number> {
    const isKept = (revision: number): Promise<boolean> =>
      this.#options.calls.range({ key: this.#record, countOnly: true, revision }, { signal }).then(
        () => true,
        (error: unknown) => (hasCode(error, 'compacted') ? false : Promise.reject(error)),
      )
    if (await isKept(wanted)) return wanted
    let lost = wanted
    let kept = now
    while (kept - lost > 1) {
      const middle = Math.floor((lost + kept) / 2)
      if (await isKept(middle)) kept = middle
      else lost = middle
    }
    return kept
  }

  async #predecessorOf(own: KeyValue, signal: CancelSignal): Promise<KeyValue | undefined> {
    const newestFirst = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND }
    const request = { ...rangeOf(this.#folder), ...newestFirst, limit: electionPage }
    // A limit of 0 would mean none.
    for (let before = own.createRevision; before > 1;) {
      const page = { ...request, maxCreateRevision: before - 1 }
      const { kvs, more } = await this.#options.calls.range(page, { signal })
      const found = kvs.find((each) => this.#memberOf(each)?.hasLeft === false)
      if (found !== undefined || !more) return found
      before = kvs.at(-1)?.createRevision ?? 0
    }
    return undefined
  }

  async #readAll(
    prefix: string,
    at: Partial<RangeRequest>,
    signal: CancelSignal,
  ): Promise<{ readonly kvs: KeyValue[]; readonly revision: number }> {
    const read = (request: Partial<RangeRequest>) =>
      this.#options.calls.range({ ...request, ...at }, { signal })
    const pages: (readonly KeyValue[])[] = []
    let revision: number | undefined
    for await (const page of readPages(read, rangeOf(prefix))) {
      pages.push(page.kvs)
      revision ??= page.revision
    }
    return { kvs: pages.flat(), revision: revision ?? 0 }
  }

  /** Also resolves if `signal` aborts or the stream breaks, and when it is time to poll. */
  #untilChanged(
    range: KeyRange,
    after: number,
    signal: CancelSignal,
    ignores: (keyValue: KeyValue) => boolean = () => false,
  ): Promise<void> {
    const { calls, clock } = this.#options
    return withLinkedSource(signal, async (source) => {
      const request = { ...range, startRevision: after + 1 }
      const watch = new SingleStreamWatch(calls, request, { signal: source })
      const timer = clock.schedule(recheckMs, () => watch.close())
      try {
        while ((await watch.next())?.every(({ kv }) => ignores(kv)));
      } catch (error) {
        if (!hasCode(error, 'connection-lost', 'compacted')) throw error
      } finally {
        timer.cancel()
        watch.close()
      }
    })
  }

  #readingOf(key: KeyValue | undefined, revision: number): RecordReading {
    const writtenAt = key?.modRevision ?? 0
    const parsed = key && parseRecord(key.value.toString(), writtenAt)
    if (parsed && 'problem' in parsed && parsed.isNewer) {
      throw configurationError(`${quote(this.#record.toString())} ${parsed.problem}`)
    }
    const record = parsed && 'record' in parsed ? parsed.record : undefined
    return { revision, writtenAt, record: record && this.#isOwn(record) ? record : undefined }
  }

  #memberOf({ key, value, lease, createRevision }: KeyValue): ReportedMember | undefined {
    const name = key.toString().slice(this.#folder.length)
    // A copy without a lease would never be updated, and a nested folder belongs to another fleet.
    if (lease === 0n || name.includes('/')) return undefined
    if (JSON.stringify(name).length > recordLimits.name) return undefined
    const parsed = parseReport(value.toString())
    if (!('report' in parsed) || !this.#isOwn(parsed.report)) return undefined
    const { member, exited = false, running } = parsed.report
    return member && { ...member, name, joinedAt: createRevision, hasLeft: exited, running }
  }

  #isOwn({ prefixes }: Pick<RolloutRecord, 'prefixes'>): boolean {
    return JSON.stringify(prefixes) === JSON.stringify(this.#options.prefixes)
  }
}
