import { createHash } from 'node:crypto'
import {
  type ArchivedEntry,
  compressInline,
  encodeBase,
  encodeRun,
  encodeSegment,
  type Position,
  type RecordedHash,
  snapshotName,
} from '../../src/archive/format/index.js'
import type { Target } from '../../src/archive/target/index.js'
import { encodeSnapshot } from '../../src/store/backup/index.js'
import { MemoryEngine } from '../../src/store/engine/index.js'
import { StandIns } from '../../src/store/maintenance/stand-ins.js'
import { KeyValueState } from '../../src/store/mvcc/index.js'
import { Command, Stamp } from '../../src/wire/index.js'
import { collect } from '../store/backup/memory-file.js'

export const noPause = async () => {}

export function at(timeMs: number, command: Command, stamp: Partial<Stamp> = {}): Command {
  return Command.create({ ...command, stamp: Stamp.create({ timeMs, author: 'ann', ...stamp }) })
}

/** A state machine that writes its own archive, without a member. */
export class ArchivedState {
  hashes: RecordedHash[] = []
  readonly standIns = new StandIns()
  /** Every entry, as it is archived. */
  readonly log: Uint8Array[] = []
  #entries: ArchivedEntry[] = []
  #after: Position
  #bases = 0

  private constructor(
    readonly target: Target,
    readonly state: KeyValueState,
    readonly origin: { timeline: string; writer: string; clusterId: string },
  ) {
    this.#after = this.position
  }

  static async open(target: Target, timeline = 'a'.repeat(16)): Promise<ArchivedState> {
    const origin = { timeline, writer: 'b'.repeat(16), clusterId: 'c' }
    const archived = new ArchivedState(target, await KeyValueState.open(new MemoryEngine()), origin)
    await archived.#put(encodeRun({ ...origin, member: 'old', after: archived.position }))
    return archived
  }

  get position(): Position {
    const { appliedIndex: index, revision, lastTimeMs: timeMs } = this.state
    return { index, term: Math.min(index, 1), revision, timeMs }
  }

  async apply(...commands: Command[]): Promise<void> {
    for (const command of commands) {
      const [index, payload] = [this.state.appliedIndex + 1, Command.encode(command)]
      const outcome = await this.state.apply(index, 1, Command.decode(payload))
      const data = this.standIns.next(payload, command, outcome)?.data ?? payload
      this.#entries.push({ index, term: 1, data })
      this.log.push(data)
      this.state.commit()
      if (outcome?.compaction === undefined) continue
      this.hashes.push(
        this.#recorded('compaction', await this.state.hashCompaction(outcome.compaction, noPause)),
      )
    }
  }

  /** Returns the segment's name. */
  async segment(...commands: Command[]): Promise<string> {
    await this.apply(...commands)
    const [entries, hashes] = [this.#entries.splice(0), this.hashes.splice(0)]
    const run = { ...this.origin, afterIndex: 0 }
    const segment = { run, after: this.#after, last: this.position, entries, hashes }
    this.#after = segment.last
    return this.#put(await encodeSegment(segment, compressInline))
  }

  /** Returns the snapshot's name. The first date of a timeline counts as its start. */
  async base(dateMs = 1000 * this.#bases++): Promise<string> {
    const contents = this.state.capture(noPause)
    const { pieces } = await encodeSnapshot(contents, { ...contents, members: [] })
    const database = Buffer.concat(await collect(pieces))
    const digest = createHash('sha256').update(database).digest()
    const snapshot = snapshotName(dateMs)
    await this.target.put(snapshot, Buffer.concat([database, digest]))
    const hashes = [await this.hashAll()]
    const file = { snapshot, sizeBytes: database.length + 32, sha256: digest.toString('hex') }
    const manifest = { ...this.origin, ...file, position: this.position, hashes }
    await this.#put(encodeBase(manifest, await contents.applyState()))
    contents.close()
    return snapshot
  }

  async hashAll(): Promise<RecordedHash> {
    return this.#recorded('all', await this.state.hashAll(noPause))
  }

  #recorded(
    kind,
    { hash, hashRevision: revision, compactedRevision: compactRevision },
  ): RecordedHash {
    return { kind, index: this.state.appliedIndex, revision, compactRevision, hash }
  }

  async #put({ key, bytes }): Promise<string> {
    await this.target.put(key, bytes)
    return key
  }
}
