import { MetastoreError } from '../../../src/base/errors/errors.js'
import type {
  HistoryChunk,
  HistoryReadOptions,
  KeyHistory,
  RevisionEvents,
} from '../../../src/store/mvcc/reads/history.js'
import { RevisionGaps } from '../../../src/store/mvcc/rows/revision-gaps.js'
import { Event, EventType, KeyValue } from '../../../src/wire/index.js'

export type Change = { readonly put: string; readonly value: string } | { readonly delete: string }

interface ModelRead extends HistoryReadOptions {
  readonly from: number
  readonly rows: number
}

/** A simple in-memory history for watch tests. */
export class ModelHistory implements KeyHistory {
  revision = 1
  gaps = new RevisionGaps()
  compactedRevision = -1
  readonly reads: ModelRead[] = []
  readonly batches: RevisionEvents[] = []
  private readonly current = new Map<string, KeyValue>()
  private gate: Promise<void> | undefined
  private openGate = () => {}
  private failure: Error | undefined

  /** Makes all changes in one revision. Returns `undefined` if nothing changed. */
  change(...changes: readonly Change[]): RevisionEvents | undefined {
    const revision = this.revision + 1
    const events: Event[] = []
    const before = new Map<string, KeyValue | undefined>()
    for (const change of changes) {
      const key = 'put' in change ? change.put : change.delete
      const previous = this.current.get(key)
      if (!before.has(key)) before.set(key, previous)
      if ('put' in change) {
        const kv = keyValue(key, change.value, revision, previous)
        this.current.set(key, kv)
        events.push(new Event(EventType.PUT, kv, before.get(key)))
      } else if (previous !== undefined) {
        this.current.delete(key)
        events.push(new Event(EventType.DELETE, tombstone(key, revision), before.get(key)))
      }
    }
    if (events.length === 0) return undefined
    this.revision = revision
    const batch = { revision, events }
    this.batches.push(batch)
    return batch
  }

  /** The model withholds none. */
  async reloadPrevious(revisions: readonly RevisionEvents[]): Promise<RevisionEvents[]> {
    return [...revisions]
  }

  lastChange(key: Uint8Array, upTo: number): number {
    const last = this.batches.findLast(
      ({ revision, events }) => revision <= upTo && events.some(({ kv }) => kv.key.equals(key)),
    )
    return last === undefined || last.revision <= this.compactedRevision ? 0 : last.revision
  }

  compact(revision: number): void {
    this.compactedRevision = revision
  }

  /** Blocks new reads until {@link release} is called. */
  hold(): void {
    this.gate ??= new Promise((resolve) => {
      this.openGate = resolve
    })
  }

  release(): void {
    this.gate = undefined
    this.openGate()
  }

  failReads(failure: Error | undefined): void {
    this.failure = failure
  }

  async read(from: number, to: number, options: HistoryReadOptions): Promise<HistoryChunk> {
    if (from > to || to > this.revision)
      throw new Error(`revisions ${from} to ${to} cannot be read`)
    const chunk = this.chunk(from, to, options)
    const rows = chunk.batches.reduce((sum, { events }) => sum + events.length, 0)
    this.reads.push({ ...options, from, rows })
    await this.gate
    if (this.failure !== undefined) throw this.failure
    if (from < this.compactedRevision) throw new MetastoreError('compacted')
    return chunk
  }

  /** Returns events as {@link KeyHistory.read} does. */
  private chunk(
    from: number,
    to: number,
    { keys, previousOf, maxRows }: HistoryReadOptions,
  ): HistoryChunk {
    const batches: RevisionEvents[] = []
    let rows = 0
    for (const { revision, events: all } of this.batches) {
      if (revision < from || revision > to) continue
      if (rows >= maxRows) return { batches, nextRevision: revision }
      const events = all.filter(({ kv }) => keys?.has(kv.byteKey) ?? true)
      if (events.length === 0) continue
      rows += events.length
      const hasPrevious = revision - 1 >= this.compactedRevision
      batches.push({
        revision,
        events: events.map(
          ({ type, kv, prevKv }) =>
            new Event(type, kv, hasPrevious && previousOf?.has(kv.byteKey) ? prevKv : undefined),
        ),
      })
    }
    return { batches, nextRevision: to + 1 }
  }
}

function keyValue(key: string, value: string, revision: number, previous: KeyValue | undefined) {
  return KeyValue.of({
    key: Buffer.from(key, 'latin1'),
    value: Buffer.from(value),
    createRevision: previous?.createRevision ?? revision,
    modRevision: revision,
    version: (previous?.version ?? 0) + 1,
    lease: 0n,
  })
}

function tombstone(key: string, revision: number): KeyValue {
  return KeyValue.of({
    key: Buffer.from(key, 'latin1'),
    value: Buffer.alloc(0),
    createRevision: 0,
    modRevision: revision,
    version: 0,
    lease: 0n,
  })
}
