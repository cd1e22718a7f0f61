import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import type { KeySpan } from '../key-index/key-index.js'
import type { KeySet } from '../key-set.js'
import type { ChangeRange } from '../rows/change-sequence.js'
import { type KeyReader, versionBytes } from './key-reader.js'

/** A search that finds more changes than this covers fewer revisions. */
const maxFound = 1024

export interface FoundChange {
  readonly main: number
  readonly sub: number
  /** Size of the key and value. */
  readonly bytes: number
}

export interface SearchResult {
  /** In order. Changes that compaction has made obsolete are left out. */
  readonly changes: readonly FoundChange[]
  /** The last revision covered. Below `fromRevision` if that alone has too many changes. */
  readonly toRevision: number
}

/** The number of keys that a {@link ChangeSearch} would examine. */
export async function countCandidates(
  reader: KeyReader,
  keys: KeySet,
  fromRevision: number,
): Promise<number> {
  let spans = 0
  let count = 0
  for (const span of spansOf(keys)) {
    if (++spans % reader.keysPerTurn === 0) await reader.pause?.()
    reader.index.visitLeaves(span, ({ changedAt }, from, to) => {
      if (changedAt >= fromRevision) count += to - from
      return true
    })
  }
  return count
}

/** Finds the oldest changes of some keys within a revision range, using only the key index. */
export class ChangeSearch {
  readonly #reader: KeyReader
  readonly #keys: KeySet
  readonly #range: ChangeRange
  #toRevision: number
  #found: FoundChange[] = []
  /** Revisions that may have deleted one of the keys. */
  readonly #deleting = new Set<number>()
  #examined = 0

  /** The caller must hold `reader`. */
  constructor(reader: KeyReader, keys: KeySet, range: ChangeRange) {
    this.#reader = reader
    this.#keys = keys
    this.#range = range
    this.#toRevision = range.toRevision
  }

  /** Call once. */
  async run(): Promise<SearchResult> {
    // Its deletions are readable, but the index may no longer have the deleted versions.
    this.#addDeleting(this.#range.compactedRevision)
    for (const span of spansOf(this.#keys)) await this.#findPuts(span)
    for (const revision of this.#deleting) await this.#findDeletions(revision)
    const changes = this.#found.sort(
      (left, right) => left.main - right.main || left.sub - right.sub,
    )
    return { changes, toRevision: this.#toRevision }
  }

  async #findPuts(span: KeySpan): Promise<void> {
    const { index, keysPerTurn } = this.#reader
    if (this.#examined++ >= keysPerTurn) await this.#pause()
    for (let start: Uint8Array | undefined = span.start; start !== undefined;) {
      start = index.visitLeaves({ start, end: span.end }, ({ records, changedAt }, from, to) => {
        if (changedAt < this.#range.fromRevision) return true
        if (this.#examined >= keysPerTurn) return false
        this.#examined += to - from
        for (let slot = from; slot < to; slot++) this.#addVersions(records[slot] as number)
        return true
      })
      if (start !== undefined) await this.#pause()
    }
  }

  #addVersions(record: number): void {
    const { records, past } = this.#reader.index
    const { fromRevision, compactedRevision } = this.#range
    if (records.main(record) < fromRevision) return
    if (records.createRevision(record) > 0) this.#addPut(record, 0)
    const oldest = Math.max(fromRevision, compactedRevision + 1)
    let version = past.lastPut(records.past(record), this.#toRevision)
    while (version > 0 && past.until(version) >= oldest) {
      this.#addDeleting(past.until(version))
      this.#addPut(record, version)
      version = past.lastPut(past.previous(version), this.#toRevision)
    }
  }

  /** Only the tombstones record the sub-revision of every deletion. */
  async #findDeletions(revision: number): Promise<void> {
    const { index, keysPerTurn } = this.#reader
    let next: number | undefined = index.tombstones.endAt(revision - 1)
    while (next !== undefined && revision <= this.#toRevision) {
      next = index.tombstones.visitFrom(next, revision, (record, main, sub) => {
        if (this.#examined++ >= keysPerTurn) return false
        if (!this.#includes(main, sub)) return true
        const key = index.records.key(record)
        if (this.#keys.has(toByteString(key))) this.#add({ main, sub, bytes: key.length })
        return true
      })
      if (next !== undefined) await this.#pause()
    }
  }

  #addPut(record: number, version: number): void {
    const { index } = this.#reader
    const main = index.main(record, version)
    const sub = index.sub(record, version)
    if (!this.#includes(main, sub)) return
    this.#add({ main, sub, bytes: versionBytes(index, record, version) })
  }

  #add(change: FoundChange): void {
    this.#found.push(change)
    this.#narrow()
  }

  #addDeleting(revision: number): void {
    if (revision < this.#range.fromRevision || revision > this.#toRevision) return
    this.#deleting.add(revision)
    this.#narrow()
  }

  /** Halves the revision range until its changes fit. */
  #narrow(): void {
    while (this.#found.length > maxFound || this.#deleting.size > maxFound) {
      const last = Math.floor((this.#range.fromRevision - 1 + this.#toRevision) / 2)
      this.#toRevision = last
      this.#found = this.#found.filter(({ main }) => main <= last)
      for (const revision of this.#deleting) if (revision > last) this.#deleting.delete(revision)
    }
  }

  #includes(main: number, sub: number): boolean {
    const { fromRevision, fromSub = 0 } = this.#range
    if (main < fromRevision || main > this.#toRevision) return false
    return main > fromRevision || sub >= fromSub
  }

  async #pause(): Promise<void> {
    this.#examined = 0
    await this.#reader.pause?.()
  }
}

function* spansOf({ ranges }: KeySet): Iterable<KeySpan> {
  for (const { start, end } of ranges) {
    yield { start: fromByteString(start), end: end === undefined ? undefined : fromByteString(end) }
  }
}
