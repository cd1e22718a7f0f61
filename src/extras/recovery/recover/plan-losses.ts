// What a plan gives up in numbers, and what that means for running programs. It is pure.

import type { History, Position } from '../../../archive/format/index.js'
import { lostWriteWarnings } from '../../../domain/recovery-warnings.js'
import { copiesOf, ownOffer } from './copies.js'
import type { Contents, RecoveryFacts } from './facts.js'
import { type LostOffsets, lostOffsets } from './lost-offsets.js'
import {
  contentsOf,
  type LabeledContents,
  type LostRevisions,
  localContents,
  lostRevisions,
  mayHideWrites,
} from './lost-revisions.js'

export interface Losses {
  readonly revisions: readonly LostRevisions[]
  readonly offsets: readonly LostOffsets[]
  /** Whether there may be writes that nothing here shows. */
  readonly hasUnknownRevisions: boolean
  readonly hasUnknownOffsets: boolean
  /** The latest position in any copy, if it is known. */
  readonly lastFound?: Position | undefined
  readonly warnings: readonly string[]
}

/**
 * @param source is undefined if it is unreadable
 * @param read are the copies that this machine has opened
 */
export function countSeedLosses(
  facts: RecoveryFacts,
  source: Contents | undefined,
  read: readonly LabeledContents[],
): Losses {
  const { local, named } = facts
  const isRead = ({ revision, timeMs }: Position) =>
    read.some(({ end, timeline }) => timeline && end.revision === revision && end.timeMs === timeMs)
  const described = copiesOf(facts)
    .filter(({ kind, history }) => kind !== 'backup' || !isRead(history.end))
    .map(({ label, history }) => ({ ...contentsOf(history), label }))
  const copies = [...read, ...described]
  const all = [...copies, ...(source ? [source] : [])]
  const revisions = source ? lostRevisions(source, copies) : []
  const hasUnknownRevisions = source === undefined || mayHideWrites(facts, source)
  // A snapshot cannot show that no lease or user has changed since.
  const mayLose = hasUnknownRevisions || revisions.length > 0 || named?.kind === 'snapshot'
  const hasTopics = all.some(({ standings, history }) => standings?.size ?? history?.hasTopics)
  const hasEveryReplica =
    !hasUnknownRevisions && local.kind === 'data' && local.members.length === 1
  return {
    revisions,
    offsets: source ? lostOffsets(source, read) : [],
    hasUnknownRevisions,
    hasUnknownOffsets: source?.standings === undefined || (hasTopics && !hasEveryReplica),
    lastFound: all.map(({ end }) => end).sort((a, b) => b.revision - a.revision)[0],
    warnings: mayLose ? lostWriteWarnings(source?.hasLeases) : [],
  }
}

/**
 * A running cluster does not say whether it has leases. But only a program with a lease in the local data
 * can still rely on a write that is set aside.
 */
export function countJoinLosses(
  { local }: RecoveryFacts,
  cluster: readonly History[],
  found: { readonly hasWrites: boolean } & Pick<Losses, 'offsets' | 'hasUnknownOffsets'>,
): Losses {
  const { hasWrites, ...records } = found
  if (local.kind !== 'data' || hasWrites)
    return {
      ...records,
      revisions: [],
      hasUnknownRevisions: local.kind === 'damaged',
      warnings: [],
    }
  const [latest] = cluster.toSorted((a, b) => b.end.revision - a.end.revision)
  const revisions = latest ? lostRevisions(contentsOf(latest), [localContents(local)]) : []
  const warnings = lostWriteWarnings(local.hasLeases)
  return { ...records, revisions, hasUnknownRevisions: revisions.length === 0, warnings }
}

/** For the log of a seed that is about to serve. */
export function startWarnings(facts: RecoveryFacts): readonly string[] {
  const { local, restored } = facts
  const { history } = ownOffer(facts)
  const { hasLeases } = restored ?? (local.kind === 'data' ? local : {})
  return countSeedLosses(facts, history && { ...contentsOf(history), hasLeases }, []).warnings
}
