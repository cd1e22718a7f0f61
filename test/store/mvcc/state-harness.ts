import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { type Engine, LevelEngine, MemoryEngine } from '../../../src/store/engine/index.js'
import { type ApplyOutcome, KeySet, KeyValueState, Sweeper } from '../../../src/store/mvcc/index.js'
import {
  Command,
  CompactionRequest,
  DeleteRangeRequest,
  EventType,
  KeyValue,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortOrder,
  TxnRequest,
} from '../../../src/wire/index.js'
import type { ModelValue } from '../../sim/check/model-values.js'

export function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

type TxnStep =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string; readonly rangeEnd: string }
  | { readonly kind: 'last'; readonly key: string; readonly rangeEnd: string }

function txnOperation(step: TxnStep): RequestOp {
  const key = bytes(step.key)
  if (step.kind === 'put') {
    return RequestOp.create({ requestPut: PutRequest.create({ key, value: bytes(step.value) }) })
  }
  const range = { key, rangeEnd: bytes(step.rangeEnd) }
  if (step.kind === 'delete') {
    return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(range) })
  }
  const last = { ...range, limit: 1, sortOrder: SortOrder.DESCEND }
  return RequestOp.create({ requestRange: RangeRequest.create(last) })
}

/** Builders for log commands. */
export const operation = {
  put: (key: string, value: string, lease: bigint): Command =>
    Command.create({ put: PutRequest.create({ key: bytes(key), value: bytes(value), lease }) }),
  deleteRange: (key: string, rangeEnd: string): Command =>
    Command.create({
      deleteRange: DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) }),
    }),
  /** `last` requests the last key in a range and the key count. */
  txn: (steps: readonly TxnStep[]): Command =>
    Command.create({ txn: TxnRequest.create({ success: steps.map(txnOperation) }) }),
  deleteThenKeepValue: (key: string): Command =>
    Command.create({
      txn: TxnRequest.create({
        success: [
          RequestOp.create({
            requestDeleteRange: DeleteRangeRequest.create({
              key: bytes(key),
              rangeEnd: bytes('\0'),
            }),
          }),
          RequestOp.create({
            requestPut: PutRequest.create({ key: bytes(key), ignoreValue: true }),
          }),
        ],
      }),
    }),
  compact: (revision: number): Command =>
    Command.create({ compaction: CompactionRequest.create({ revision }) }),
  grant: (id: bigint): Command =>
    Command.create({ leaseGrant: LeaseGrantRequest.create({ id, ttl: 60 }) }),
  revoke: (id: bigint): Command =>
    Command.create({ leaseRevoke: LeaseRevokeRequest.create({ id }) }),
}

export interface PastEvent {
  readonly type: 'put' | 'delete'
  readonly key: string
  readonly value: string
  readonly previous: string | undefined
  readonly revision: number
}

/** A tiny cache, so that most rows are read from the engine. */
const fewCachedRows = { rowCacheBytes: 2000 }

/** A key-value state on a fresh engine, driven as if by the log. */
export class StateHarness {
  #engine: Engine
  #state: KeyValueState
  readonly #folder: string | undefined
  #index = 0

  private constructor(engine: Engine, state: KeyValueState, folder: string | undefined) {
    this.#engine = engine
    this.#state = state
    this.#folder = folder
  }

  static async open(kind: 'memory' | 'level'): Promise<StateHarness> {
    if (kind === 'memory') {
      const engine = new MemoryEngine()
      return new StateHarness(engine, await KeyValueState.open(engine, fewCachedRows), undefined)
    }
    const folder = await mkdtemp(join(tmpdir(), 'metastore-mvcc-'))
    const engine = await LevelEngine.open({ folder: folder })
    return new StateHarness(engine, await KeyValueState.open(engine, fewCachedRows), folder)
  }

  get state(): KeyValueState {
    return this.#state
  }

  async apply(command: Command): Promise<ApplyOutcome | undefined> {
    this.#index++
    const outcome = await this.#state.apply(this.#index, 1, Command.decode(Command.encode(command)))
    this.#state.commit()
    return outcome
  }

  async range(request: {
    key: string
    rangeEnd?: string
    revision?: number
    limit?: number
    countOnly?: boolean
    sortOrder?: number
  }): Promise<{ values: ModelValue[]; count: number; more: boolean }> {
    const result = await this.#state.range(
      RangeRequest.create({
        key: bytes(request.key),
        rangeEnd: bytes(request.rangeEnd ?? ''),
        revision: request.revision ?? 0,
        limit: request.limit ?? 0,
        countOnly: request.countOnly ?? false,
        sortOrder: request.sortOrder ?? SortOrder.NONE,
      }),
    )
    const values = result.keyValues.map((each) => ({
      key: each.key.toString('latin1'),
      value: each.value.toString('latin1'),
      createRevision: each.createRevision,
      modRevision: each.modRevision,
      version: each.version,
      lease: each.lease,
    }))
    return { values, count: result.count, more: result.more }
  }

  async errorOf(request: RangeRequest): Promise<string | undefined> {
    try {
      await this.#state.range(request)
      return undefined
    } catch (error) {
      return error instanceof MetastoreError ? error.code : String(error)
    }
  }

  /** All events in the revision range, read in small chunks. */
  async history(from: number, to: number): Promise<PastEvent[]> {
    const events: PastEvent[] = []
    let next = from
    while (next <= to) {
      const options = {
        previousOf: new KeySet([{ start: '', end: undefined }]),
        maxRows: 2,
        maxBytes: 1000,
      }
      const chunk = await this.#state.read(next, to, options)
      for (const { revision, events: found } of chunk.batches) {
        for (const { type, kv, prevKv } of found) {
          check(kv.modRevision === revision, 'an event is of another revision')
          events.push({
            type: type === EventType.PUT ? 'put' : 'delete',
            key: kv.key.toString('latin1'),
            value: kv.value.toString('latin1'),
            previous: prevKv?.value.toString('latin1'),
            revision,
          })
        }
      }
      check(chunk.nextRevision > next, 'reading history stands still')
      next = chunk.nextRevision
    }
    return events
  }

  /** Names of a key's remaining change rows. */
  async rowsNaming(key: string): Promise<string[]> {
    const view = this.#engine.view()
    const scan = view.scan({ gte: '', lt: undefined })
    try {
      const names: string[] = []
      for (;;) {
        const rows = await scan.next(1000)
        if (rows.length === 0) return names
        const naming = rows.filter(
          (row) => row.key !== 'm' && (row.key + row.value.toString('latin1')).includes(key),
        )
        names.push(...naming.map((row) => row.key))
      }
    } finally {
      scan.close()
      view.close()
    }
  }

  /** Quota cost of all puts in the history. */
  async versionBytes(): Promise<number> {
    const view = this.#engine.view()
    const scan = view.scan({ gte: 'h', lt: 'i' })
    let bytes = 0
    try {
      for (;;) {
        const rows = await scan.next(1000)
        if (rows.length === 0) return bytes
        for (const { value } of rows) {
          const { key, value: held, version } = KeyValue.fromEncoded(value)
          if (version > 0) bytes += 256 + key.length + held.length
        }
      }
    } finally {
      scan.close()
      view.close()
    }
  }

  /** The hash of all pairs at a revision. */
  async hash(revision: number): Promise<number> {
    return (await this.#state.hashKeyValues(revision, () => Promise.resolve())).hash
  }

  /** `between` runs whenever the sweeper yields. */
  async sweep(between: () => Promise<void> = () => Promise.resolve()): Promise<void> {
    const sweeper = new Sweeper(this.#engine, this.#state, between)
    await sweeper.sweep()
    await sweeper.close()
  }

  /** Simulates a restart. LevelDB keeps its rows; a memory engine is restored from a snapshot. */
  async reopen(): Promise<void> {
    if (this.#folder !== undefined) {
      await this.#engine.close()
      this.#engine = await LevelEngine.open({ folder: this.#folder })
    } else {
      const next = new MemoryEngine()
      const rows = this.#state.captureRows()
      const replacement = await next.replacement()
      await this.#state.receive(replacement, { index: this.#index, chunks: rows.chunks })
      await next.replaceBy(replacement)
      rows.close()
      await this.#engine.close()
      this.#engine = next
    }
    this.#state = await KeyValueState.open(this.#engine, fewCachedRows)
  }

  async close(): Promise<void> {
    await this.#engine.close()
    if (this.#folder !== undefined) await rm(this.#folder, { recursive: true })
  }
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new Error(message)
}
