import {
  type Configuration,
  changed,
  decodeChange,
  type Entry,
  initialHardState,
} from '../../consensus/raft/index.js'
import type { GroupCheckpoint, RecoveredGroup } from '../../consensus/wal/shared-log.js'

/** What is known of a group's log. Read from a damaged log, its entries may have gaps. */
export class GroupLog {
  checkpoint: GroupCheckpoint | undefined
  currentHardState = initialHardState
  /** The entries after the checkpoint, in index order. */
  entries: Entry[] = []

  static of({ checkpoint, hardState, entries }: RecoveredGroup): GroupLog {
    const log = new GroupLog()
    log.checkpoint = checkpoint
    log.currentHardState = hardState
    log.entries = [...entries]
    return log
  }

  get lastIndex(): number {
    return this.entries.at(-1)?.index ?? this.checkpoint?.snapshot.index ?? 0
  }

  checkpointed(checkpoint: GroupCheckpoint, replacesLog: boolean): void {
    this.checkpoint = checkpoint
    const { index } = checkpoint.snapshot
    this.entries = replacesLog ? [] : this.entries.filter((entry) => entry.index > index)
  }

  entry(entry: Entry): void {
    while ((this.entries.at(-1)?.index ?? -1) >= entry.index) this.entries.pop()
    if (entry.index > (this.checkpoint?.snapshot.index ?? 0)) this.entries.push(entry)
  }

  hardState(hardState: RecoveredGroup['hardState']): void {
    this.currentHardState = hardState
  }

  /** Partition logs have no snapshot or configuration records. */
  snapshot(): void {}

  configuration(): void {}
}

/** `first`, followed by the configurations that `entries` establish. */
export function configurationsFrom(
  first: Configuration,
  entries: readonly Entry[],
): Configuration[] {
  let configuration = first
  const configurations = [first]
  for (const { kind, data } of entries) {
    if (kind !== 'configuration') continue
    configuration = changed(configuration, decodeChange(data)) ?? configuration
    configurations.push(configuration)
  }
  return configurations
}

export function longer(
  one: GroupLog | undefined,
  other: GroupLog | undefined,
): GroupLog | undefined {
  return (other?.lastIndex ?? -1) > (one?.lastIndex ?? -1) ? other : one
}
