import {
  type Configuration,
  type ConfigurationChange,
  changed,
  decodeChange,
  type Entry,
  encodeChange,
  isMember,
  type MemberChange,
  type MemberId,
  membersOf,
} from '../raft/index.js'
import type { LogStorage, RecoveredLog } from '../wal/log-storage.js'
import { envelopeOf, ProposalEncoder } from './proposals/envelope.js'
import { recoveryTerm } from './recovery-term.js'

/**
 * - `removed`: the other members were removed.
 * - `alone`: there are no others.
 * - `kept`: the others stay, as requested, or because this member is leaving.
 * - `no-data`: the log is empty, or ends before this member was added, so the others stay.
 */
export type ForceOutcome = 'removed' | 'alone' | 'kept' | 'no-data'

export interface ForceNewClusterOptions {
  readonly memberId: MemberId
  readonly dateMs: number
  /** Returns the state machine payload for a member's removal. */
  readonly removalOf: (id: MemberId) => Uint8Array
  /** Only reports whether the member is alone. */
  readonly keepsOthers?: boolean
  readonly onOutcome?: (outcome: ForceOutcome, logEnd: Pick<Entry, 'index' | 'term'>) => void
}

/**
 * Rewrites the log as a single-member cluster after the other members are lost. Every entry is
 * treated as committed, because it may have been acknowledged. Returns the updated log once it is
 * durable.
 */
export async function forceNewCluster(
  log: LogStorage,
  recovered: RecoveredLog,
  { memberId, dateMs, removalOf, keepsOthers, onOutcome }: ForceNewClusterOptions,
): Promise<RecoveredLog> {
  const before = latestConfiguration(recovered)
  const last = recovered.entries.at(-1) ?? recovered.previous
  const outcome = ((): ForceOutcome => {
    if (membersOf(before).every((id) => id === memberId)) return 'alone'
    if (keepsOthers) return 'kept'
    if (isMember(before, memberId)) return last.index === 0 ? 'no-data' : 'removed'
    return isMember(recovered.configuration, memberId) ? 'kept' : 'no-data'
  })()
  onOutcome?.(outcome, { index: last.index, term: last.term })
  if (outcome !== 'removed') return recovered
  const encoder = new ProposalEncoder(memberId, 0)
  const changes = changesToSoleVoter(before, memberId, (id) =>
    encoder.encode(envelopeOf(removalOf(id))),
  )
  // A crash while a snapshot is installed can leave the stored term behind the log.
  const term = recoveryTerm(Math.max(recovered.hardState.term, last.term), dateMs)
  const entries = changes.map((each, at): Entry => {
    return { index: last.index + 1 + at, term, kind: 'configuration', data: encodeChange(each) }
  })
  const index = last.index + entries.length
  const hardState = { term, vote: memberId, commit: index }
  const configuration = { ...changes.reduce(changedBy, before), index }
  await log.append({ snapshot: undefined, entries, hardState, configuration, mustSync: true })
  return {
    ...recovered,
    hardState,
    configuration,
    entries: [...recovered.entries, ...entries],
  }
}

const noContext = Buffer.alloc(0)

/** The changes that leave `memberId` as the only member. `contextOf` describes each removal. */
export function changesToSoleVoter(
  before: Configuration,
  memberId: MemberId,
  contextOf: (removed: MemberId) => Uint8Array = () => noContext,
): ConfigurationChange[] {
  const others = membersOf(before).filter((id) => id !== memberId)
  return [
    ...(before.votersOutgoing.length > 0 ? [change([], noContext)] : []),
    ...(before.voters.includes(memberId)
      ? []
      : [change([{ kind: 'add-voter', id: memberId }], noContext)]),
    ...others.map((id) => change([{ kind: 'remove', id }], contextOf(id))),
  ]
}

/** Single-member changes skip joint consensus, including on later replay. */
function change(changes: readonly MemberChange[], context: Uint8Array): ConfigurationChange {
  return { changes, transition: 'auto', context }
}

/** Includes changes that are logged but not yet applied. */
export function latestConfiguration({
  configuration,
  entries,
}: Pick<RecoveredLog, 'configuration' | 'entries'>): Configuration {
  return entries
    .filter(({ kind, index }) => kind === 'configuration' && index > configuration.index)
    .map(({ data }) => decodeChange(data))
    .reduce<Configuration>(changedBy, configuration)
}

function changedBy(before: Configuration, change: ConfigurationChange): Configuration {
  return changed(before, change) ?? before
}
