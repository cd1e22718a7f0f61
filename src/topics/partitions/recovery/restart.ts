import { asBuffer } from '../../../base/encoding/bytes.js'
import { configurationOf, initialHardState, type MemberId } from '../../../consensus/raft/index.js'
import type { DiskStorage } from '../storage.js'

/** How a recovery has restarted a group. */
export interface Restart {
  /** The first term since. */
  readonly term: number
  /** The end offset at that point. */
  readonly offset: number
  /** Whether the group continues from this member's replica, and has had no leader yet. */
  readonly isSource: boolean
}

interface Group {
  readonly id: bigint
  readonly replicas: readonly MemberId[]
  readonly joins?: boolean | undefined
  readonly restart?: Restart | undefined
}

/** Prepares a stopped replica from before the restart. The source becomes the only voter, and one that joins is set aside. */
export async function followRestart(storage: DiskStorage, group: Group): Promise<void> {
  const { id, replicas, joins, restart } = group
  if (restart === undefined || !(joins || restart.isSource)) return
  const { term, offset: endOffset } = restart
  const copy = await storage.copyOf(id)
  if (copy === undefined || copy.last.term >= term) return
  if (joins) return copy.last.index > 0 ? storage.remove(id, 'unexplained') : undefined
  const stored = await storage.open(group)
  if ('damage' in stored) {
    await storage.salvage(group, { term, endOffset, batches: undefined })
    return
  }
  const { records, entries, checkpoint, hardState } = stored
  if (hardState.term >= term) return
  for (const { kind, data } of entries)
    if (kind === 'normal' && data.length > 0) records.add(asBuffer(data))
  const { state } = await records.flush(() => {})
  const index = Math.max((entries.at(-1) ?? checkpoint).index, 1) + 1
  const snapshot = { index, term, configuration: configurationOf(replicas) }
  await storage.append(id, {
    checkpoint: { snapshot, state, replacesLog: true },
    entries: [],
    hardState: { ...initialHardState, term, commit: index },
    mustSync: true,
  })
}
