// What an instance says about itself. It is pure, and holds values only to compare them.

import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { type InstanceReport, stateOf } from '../../base/instances/instance-report.js'
import { isSameMark } from '../../base/instances/instance-state.js'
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

/**
 * Combines the snapshots that an instance reads with the verdicts on them, which may come later.
 * A verdict also holds for the following snapshots, as long as they have the same contents.
 */
export class ReportTracker {
  #latest: PrefixSnapshot | undefined
  /** The last snapshot that passed, which may not be in use yet. */
  #accepted: PrefixSnapshot | undefined
  #running: PrefixSnapshot | undefined
  #rejected: { snapshot: PrefixSnapshot; reason: string; cause: Cause } | undefined
  /** When each key last changed. It has the keys of `#latest`, and those that `#accepted` has too. */
  #changedAt = new Map<ByteString, number>()

  /** Takes each snapshot from the cluster, before any verdict on it. */
  read(snapshot: PrefixSnapshot): void {
    const previous = this.#latest
    // A reload finds the same keys at a later revision, which is no news.
    if (previous && mayFollow(snapshot, previous) && hasSameMarks(snapshot, previous)) return
    this.#latest = snapshot
    this.#noteChanges(snapshot, previous ?? this.#accepted)
    // Before the first read, a verdict is about the cache.
    const carriesOver = (judged: PrefixSnapshot): boolean =>
      judged === (previous ?? judged) && hasSameContents(snapshot, judged)
    const [running, rejected] = [this.#running, this.#rejected]
    if (rejected && carriesOver(rejected.snapshot)) rejected.snapshot = snapshot
    if (running && carriesOver(running)) this.#running = snapshot
    else if (running && !mayFollow(snapshot, running)) this.#running = undefined
  }

  accept(snapshot: PrefixSnapshot): void {
    this.#accepted = snapshot
    this.#rejected = undefined
  }

  /** Call once the service uses an accepted snapshot. */
  run(snapshot: PrefixSnapshot): void {
    const newest = this.#newest(snapshot)
    this.#running = mayFollow(this.#latest ?? newest, newest) ? newest : undefined
  }

  stop(): void {
    this.#running = undefined
  }

  reject(snapshot: PrefixSnapshot, { key, reason }: Objection): void {
    const named = key && toByteString(key)
    const cause = this.#causeOf(snapshot, named)
    const subject = key === undefined || named === cause.key ? '' : `${quote(key.toString())}: `
    const since = cause.revision === undefined ? '' : ` (since revision ${cause.revision})`
    this.#rejected = { snapshot: this.#newest(snapshot), reason: subject + reason + since, cause }
  }

  get summary(): Pick<InstanceReport, 'running' | 'rejected'> {
    const running = this.#running?.fromCache === false ? stateOf(this.#running) : undefined
    if (this.#rejected === undefined) return { running }
    const { snapshot, reason, cause } = this.#rejected
    const key = cause.key === undefined ? undefined : Buffer.from(cause.key, 'latin1').toString()
    return { running, rejected: { ...stateOf(snapshot), key, reason, cause: cause.revision } }
  }

  #newest(snapshot: PrefixSnapshot): PrefixSnapshot {
    const latest = this.#latest
    return latest && hasSameContents(latest, snapshot) ? latest : snapshot
  }

  #noteChanges(snapshot: PrefixSnapshot, previous: PrefixSnapshot | undefined): void {
    const [now, before] = [entriesOf(snapshot), entriesOf(previous)]
    const changedAt = new Map<ByteString, number>()
    for (const key of [...now.keys(), ...entriesOf(this.#accepted).keys()]) {
      const known = hasSameValue(now.get(key), before.get(key)) && this.#changedAt.get(key)
      changedAt.set(key, known || (now.get(key)?.modRevision ?? snapshot.revision))
    }
    this.#changedAt = changedAt
  }

  /**
   * Only a key that differs from the accepted snapshot can be at fault, so a key that has become
   * required yields to the change that made it so. A cause stays until it is undone, or the
   * objection names another changed key.
   */
  #causeOf(snapshot: PrefixSnapshot, named: ByteString | undefined): Cause {
    const [now, good] = [entriesOf(snapshot), entriesOf(this.#accepted)]
    const changed = [...new Set([...now.keys(), ...good.keys()])].filter(
      (key) => !hasSameValue(now.get(key), good.get(key)),
    )
    const blamed = changed.filter((key) => key === named)
    const suspects = blamed.length > 0 ? blamed : changed
    if (this.#accepted === undefined && blamed.length === 0) {
      return { key: named, revision: undefined }
    }
    const revisionOf = (key: ByteString) => this.#changedAt.get(key) ?? snapshot.revision
    const last = this.#rejected?.cause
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

function hasSameMarks(a: PrefixSnapshot, b: PrefixSnapshot): boolean {
  const { marks } = stateOf(b)
  return stateOf(a).marks.every((mark, at) => isSameMark(mark, marks[at]))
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
