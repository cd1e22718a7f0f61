import { asBuffer } from '../../base/encoding/bytes.js'
import { isPromise } from '../../base/runtime/realm.js'
import { BatchMeter, type Engine } from '../../store/engine/index.js'
import {
  KeyValueState,
  loadContents,
  restoreApplyState,
  type StateContents,
  Sweeper,
} from '../../store/mvcc/index.js'
import { Command } from '../../wire/index.js'
import type { ArchivedEntry, ArchiveSegment, BaseManifest } from '../format/index.js'
import { Expectations, noPause } from './expectations.js'
import type { Workspace } from './workspace.js'

/** Returns undefined for an empty entry. @throws MetastoreError `malformed-message` */
export function commandOf({ data }: ArchivedEntry): Command | undefined {
  if (data.length === 0) return undefined
  const command = Command.decode(asBuffer(data))
  // Users and roles stay in memory, and must not keep their whole segment there.
  return command.changeAuth === undefined ? command : Command.decode(Buffer.from(data))
}

/** Applies archived entries to a base as a member does, and checks the results. */
export class Replayer {
  readonly state: KeyValueState
  readonly expectations: Expectations
  beforeCompaction: ((state: KeyValueState) => Promise<void>) | undefined
  readonly #engine: Engine
  readonly #sweeper: Sweeper
  /** The last index of the last segment whose records were added to {@link expectations}. */
  #expectedThrough = 0

  private constructor(engine: Engine, state: KeyValueState, onHashMatched: () => void) {
    this.#engine = engine
    this.state = state
    this.expectations = new Expectations(state, onHashMatched)
    this.#sweeper = new Sweeper(engine, state, noPause)
  }

  /** `engine` must be empty. @throws MetastoreError `data-corrupt`, `program-too-old` */
  static async load(
    engine: Workspace['engine'],
    snapshot: StateContents,
    base: BaseManifest,
    applyState: Buffer,
    onHashMatched = () => {},
  ): Promise<Replayer> {
    const loader = engine.loaderFor?.(base.sizeBytes) ?? engine
    const index = await loadContents(loader, snapshot, base.position, 0)
    await restoreApplyState(engine, applyState, base.position.index)
    // Few commands read rows when nobody waits for their response.
    const state = await KeyValueState.open(engine, { index, rowCacheBytes: 0 })
    const replayer = new Replayer(engine, state, onHashMatched)
    replayer.expectations.add(base.position, base.hashes)
    await replayer.#settle()
    return replayer
  }

  /**
   * Applies a segment's entries up to `lastIndex`, skipping any that are already applied. Returns
   * false if it stops before an entry that creates a revision for which `isBeyond` holds. That
   * entry stays staged, so the state can then only be read.
   * @throws MetastoreError `data-corrupt` if the results differ from the cluster's,
   * `program-too-old`
   */
  async apply(
    segment: ArchiveSegment,
    { lastIndex = segment.last.index, lastRevision, isBeyond }: Limits,
  ): Promise<boolean> {
    const { state, expectations } = this
    if (segment.last.index > this.#expectedThrough) expectations.add(segment.last, segment.hashes)
    this.#expectedThrough = Math.max(this.#expectedThrough, segment.last.index)
    let revision = state.revision
    const meter = new BatchMeter()
    for (const entry of segment.entries) {
      const { index, term } = entry
      if (index <= state.appliedIndex) continue
      if (index > lastIndex || revision === lastRevision) break
      const command = commandOf(entry)
      const isTrial = command !== undefined && isBeyond?.(command) === true
      if (isTrial) await this.#settle()
      if (command?.compaction !== undefined && this.beforeCompaction !== undefined) {
        await this.#settle()
        await this.beforeCompaction(state)
      }
      const bytesBefore = state.rowBytes
      const applied = state.apply(index, term, command, false)
      const outcome = isPromise(applied) ? await applied : applied
      if (isTrial && outcome !== undefined && outcome.revision > revision) return false
      revision = outcome?.revision ?? revision
      const compaction = outcome?.compaction
      if (compaction !== undefined) {
        state.commit()
        await expectations.compacted(compaction)
      }
      // Counts the rows, because a small entry such as a rollback can write large values.
      const isFull = meter.fills(Math.max(state.rowBytes - bytesBefore, 0))
      if (compaction || isFull || index >= expectations.nextIndex) await this.#settle()
    }
    await this.#settle()
    return true
  }

  async #settle(): Promise<void> {
    this.state.commit()
    await this.expectations.check()
    if (this.state.canSweep) await this.#sweeper.sweep()
    if (this.#engine.congested) await this.#engine.flush()
    const { failure } = this.#engine
    if (failure !== undefined) throw failure
  }
}

export interface Limits {
  readonly lastIndex?: number | undefined
  readonly lastRevision?: number | undefined
  readonly isBeyond?: ((command: Command) => boolean) | undefined
}
