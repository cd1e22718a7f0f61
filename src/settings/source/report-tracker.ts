// What an instance says about itself. It is pure, and holds values only to compare them.

import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { type InstanceReport, isSameState, stateOf } from '../fleet/instance-report.js'
import { hasSameContents, type PrefixEntry, type PrefixSnapshot } from './prefix-snapshot.js'

/** Why a snapshot is not used. */
export interface Objection {
  /** Others can read it, so it must not quote a value. */
  readonly reason: string
  /** The stored key that the reason is about, if known. */
  readonly key?: Buffer | undefined
}

/** The change that caused a rejection. */
interface Cause {
  /** Absent if several keys changed, and the objection names none of them. */
  readonly key: ByteString | undefined
  readonly revision: number | undefined
}

interface Rejected {
  snapshot: PrefixSnapshot
  readonly reason: string
  readonly cause: Cause
  /** It was accepted, and the service then failed to apply it. */
  readonly isFailure: boolean
}

/**
 * Combines the snapshots that an instance reads with the verdicts on them, which may come later.
 * A verdict also holds for the following snapshots, as long as they have the same contents.
 */
export class ReportTracker {
  #latest: PrefixSnapshot | undefined
  /** The last snapshot that passed, which may not be in use yet. */
  #accepted: PrefixSnapshot | undefined
  #running: PrefixSnapshot | undefined
  /** The last snapshot that was in use, even if the service has stopped since. */
  #worked: PrefixSnapshot | undefined
  #rejected: Rejected | undefined
  /** The cause of the last failure, until the stored settings work. */
  #failureCause: Cause | undefined
  /** When each key of `#latest`, `#accepted` and `#worked` last changed. */
  #changedAt = new Map<ByteString, number>()

  /** Takes each snapshot from the cluster, before any verdict on it. */
  read(snapshot: PrefixSnapshot): void {
    const previous = this.#latest
    // A reload finds the same keys at a later revision, which is no news.
    if (
      previous &&
      mayFollow(snapshot, previous) &&
      isSameState(stateOf(snapshot), stateOf(previous))
    )
      return
    this.#latest = snapshot
    this.#noteChanges(snapshot, previous ?? this.#accepted)
    // Before the first read, a verdict is about the cache.
    const carriesOver = (judged: PrefixSnapshot): boolean =>
      judged === (previous ?? judged) && hasSameContents(snapshot, judged)
    const running = this.#running
    const rejected = this.#rejected
    if (rejected && carriesOver(rejected.snapshot)) rejected.snapshot = snapshot
    if (running && carriesOver(running)) this.#running = snapshot
    else if (running && !mayFollow(snapshot, running)) this.#running = undefined
  }

  accept(snapshot: PrefixSnapshot): void {
    this.#accepted = snapshot
    if (!this.#hasFailedOn(snapshot)) this.#rejected = undefined
  }

  /** Call once the service uses an accepted snapshot. */
  run(snapshot: PrefixSnapshot): void {
    const newest = this.#newest(snapshot)
    this.#worked = newest
    if (newest === this.#latest) this.#failureCause = undefined
    if (this.#hasFailedOn(snapshot)) this.#rejected = undefined
    this.#running = mayFollow(this.#latest ?? newest, newest) ? newest : undefined
  }

  stop(): void {
    this.#running = undefined
  }

  reject(snapshot: PrefixSnapshot, objection: Objection): void {
    this.#rejected = { ...this.#explain(snapshot, objection, this.#accepted), isFailure: false }
  }

  /** `cached` is what to compare with if no other contents have been in use. */
  fail(snapshot: PrefixSnapshot, objection: Objection, cached?: PrefixSnapshot): void {
    // A late verdict must not displace the one on the stored settings.
    if (this.#newest(snapshot) !== this.#latest) return
    const good = [this.#worked, cached].find((each) => each && !hasSameContents(each, snapshot))
    this.#rejected = { ...this.#explain(snapshot, objection, good), isFailure: true }
    this.#failureCause = this.#rejected.cause
  }

  /** Whether the service has failed to apply the stored settings. */
  get hasFailed(): boolean {
    return this.#latest !== undefined && this.#hasFailedOn(this.#latest)
  }

  get summary(): Pick<InstanceReport, 'running' | 'rejected'> {
    const running = this.#running?.fromCache === false ? stateOf(this.#running) : undefined
    if (this.#rejected === undefined) return { running }
    const { snapshot, reason, cause } = this.#rejected
    const key = cause.key === undefined ? undefined : Buffer.from(cause.key, 'latin1').toString()
    return { running, rejected: { ...stateOf(snapshot), key, reason, cause: cause.revision } }
  }

  #hasFailedOn(snapshot: PrefixSnapshot): boolean {
    const rejected = this.#rejected
    return rejected?.isFailure === true && hasSameContents(snapshot, rejected.snapshot)
  }

  #explain(
    snapshot: PrefixSnapshot,
    { key, reason }: Objection,
    baseline: PrefixSnapshot | undefined,
  ): Omit<Rejected, 'isFailure'> {
    const named = key && toByteString(key)
    const cause = this.#causeOf(snapshot, named, baseline)
    const subject = key === undefined || named === cause.key ? '' : `${quote(key.toString())}: `
    const since = cause.revision === undefined ? '' : ` (since revision ${cause.revision})`
    return { snapshot: this.#newest(snapshot), reason: subject + reason + since, cause }
  }

  #newest(snapshot: PrefixSnapshot): PrefixSnapshot {
    const latest = this.#latest
    return latest && hasSameContents(latest, snapshot) ? latest : snapshot
  }

  #noteChanges(snapshot: PrefixSnapshot, previous: PrefixSnapshot | undefined): void {
    const now = entriesOf(snapshot)
    const before = entriesOf(previous)
    const changedAt = new Map<ByteString, number>()
    const { changedAt: lastChange = 0 } = snapshot
    const deletedAt = lastChange > (previous?.revision ?? 0) ? lastChange : snapshot.revision
    const baselines = [...new Set([this.#accepted, this.#worked])]
    for (const key of [now, ...baselines.map(entriesOf)].flatMap((each) => [...each.keys()])) {
      const known = hasSameValue(now.get(key), before.get(key)) && this.#changedAt.get(key)
      changedAt.set(key, known || (now.get(key)?.modRevision ?? deletedAt))
    }
    this.#changedAt = changedAt
  }

  /**
   * Only a key that differs from the baseline can be at fault, so a key that has become
   * required yields to the change that made it so. A cause stays until it is undone, or the
   * objection names another changed key.
   */
  #causeOf(
    snapshot: PrefixSnapshot,
    named: ByteString | undefined,
    baseline: PrefixSnapshot | undefined,
  ): Cause {
    const now = entriesOf(snapshot)
    const good = entriesOf(baseline)
    const changed = [...new Set([...now.keys(), ...good.keys()])].filter(
      (key) => !hasSameValue(now.get(key), good.get(key)),
    )
    const blamed = changed.filter((key) => key === named)
    const suspects = blamed.length > 0 ? blamed : changed
    if (baseline === undefined && blamed.length === 0) {
      return { key: named, revision: undefined }
    }
    const revisionOf = (key: ByteString) =>
      this.#changedAt.get(key) ?? snapshot.changedAt ?? snapshot.revision
    const last = this.#rejected?.cause ?? this.#failureCause
    const remains = (key: ByteString) =>
      last?.key === undefined
        ? blamed.length === 0 && revisionOf(key) === last?.revision
        : key === last.key
    if (last !== undefined && suspects.some(remains)) return last
    if (suspects.length === 0) return { key: named, revision: undefined }
    return {
      key: suspects.length === 1 ? suspects[0] : undefined,
      revision: suspects.reduce((first, key) => Math.min(first, revisionOf(key)), Infinity),
    }
  }
}

function entriesOf(snapshot: PrefixSnapshot | undefined): Map<ByteString, PrefixEntry> {
  return new Map(snapshot?.layers.flat().map((entry) => [toByteString(entry.key), entry]))
}

function hasSameValue(a: PrefixEntry | undefined, b: PrefixEntry | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && a.value.equals(b.value))
}

/** False if they are from different histories, as after a restore, which reuses revisions. */
function mayFollow(later: PrefixSnapshot, earlier: PrefixSnapshot): boolean {
  if (later.revision < earlier.revision) return false
  return later.layers.every((layer, index) => {
    const old = earlier.layers[index] ?? []
    let at = 0
    return layer.every((entry) => {
      if (entry.modRevision > earlier.revision) return true
      while (at < old.length && old[at] !== entry && old[at]?.key.equals(entry.key) !== true) at++
      return old[at]?.modRevision === entry.modRevision && hasSameValue(old[at], entry)
    })
  })
}
