import type { Offer, Position } from '../../archive/format/index.js'
import { isAt } from '../../base/network/peer-address.js'
import { advise } from '../../domain/remedies/advise.js'
import {
  hasUnusedRestore,
  type PeerFacts,
  type RecoveryFacts,
} from '../../extras/recovery/recover/facts.js'
import { isSoleMember } from '../../extras/recovery/recover/former-voters.js'
import type { RecoveryPlan, SeedPlan } from '../../extras/recovery/recover/plan.js'
import { lossLines } from './loss-printing.js'
import { formatTable } from './printing.js'

export interface SourceRow {
  readonly kind: 'local' | 'peer' | 'backup' | 'snapshot'
  /** A member's name, or the kind. */
  readonly name: string
  readonly location: string
  readonly state: string
  readonly revision?: number | undefined
  readonly lastWrite?: string | undefined
  readonly problem?: string | undefined
}

type Finding = RecoveryFacts['local'] | PeerFacts | NonNullable<RecoveryFacts['backup']>

export function sourceRows(facts: RecoveryFacts): SourceRow[] {
  const { name, local, peers, backup, named } = facts
  const storedEnd = ({ kind, url }: PeerFacts) => {
    const history = backup?.offers?.find((each) => isAt(each, [url]))?.history
    return kind === 'unreachable' && history ? describeEnd(history.end) : {}
  }
  const rows: SourceRow[] = [
    {
      kind: 'local',
      name,
      location: local.location,
      ...describe(local),
      ...(hasUnusedRestore(facts) && local.kind === 'empty' && { state: 'restored' }),
    },
    ...peers.map(
      (peer): SourceRow => ({
        kind: 'peer',
        name: peer.name,
        location: peer.url,
        ...describe(peer),
        ...storedEnd(peer),
      }),
    ),
  ]
  if (backup && !(backup.kind === 'empty' && backup.snapshot)) {
    rows.push({ kind: 'backup', name: 'backup', location: backup.location, ...describe(backup) })
  }
  if (backup?.snapshot) {
    const { location, revision } = backup.snapshot
    rows.push({ kind: 'snapshot', name: 'snapshot', location, state: 'readable', revision })
  }
  if (named && rows.every(({ location }) => location !== named.location)) {
    const { kind, location, position } = named
    rows.push({ kind, name: kind, location, state: 'readable', ...describeEnd(position) })
  }
  return rows
}

function describe(found: Finding): Omit<SourceRow, 'kind' | 'name' | 'location'> {
  if (found.kind === 'offer') return describeOffer(found.offer)
  if (found.kind !== 'data')
    return { state: found.kind, problem: 'problem' in found ? found.problem : undefined }
  const end = found.history && describeEnd(found.history.end)
  if ('isServing' in found) return { state: found.isServing ? 'serving' : 'running', ...end }
  return { state: 'isRemoved' in found && found.isRemoved ? 'removed' : 'readable', ...end }
}

function describeOffer({ history }: Offer): Pick<SourceRow, 'state' | 'revision' | 'lastWrite'> {
  return { state: 'running', ...(history && describeEnd(history.end)) }
}

function describeEnd({ revision, timeMs }: Position): Pick<SourceRow, 'revision' | 'lastWrite'> {
  return {
    revision: revision || undefined,
    lastWrite: timeMs > 0 ? new Date(timeMs).toJSON() : undefined,
  }
}

export function findingLines(facts: RecoveryFacts): string[] {
  const rows = sourceRows(facts)
  const labelOf = ({ kind, name }: SourceRow) => (kind === 'peer' ? `member ${name}` : kind)
  return [
    ...formatTable([
      ['SOURCE', 'STATE', 'REVISION', 'LAST WRITE', 'LOCATION'],
      ...rows.map((row) => [labelOf(row), row.state, row.revision, row.lastWrite, row.location]),
    ]),
    ...rows.flatMap((row) => (row.problem ? `${labelOf(row)}: ${row.problem}`.split('\n') : [])),
    '',
  ]
}

const headings = {
  nothing: 'Nothing to recover',
  'begin-elsewhere': 'Begin on another machine',
  choose: 'Choose a source',
  reject: 'Cannot recover',
} as const

const restoreEffects = listLines('As with any restore:', [
  'topics keep only the records that the backup or a recovered machine has',
])

function accessLines({ access, keptAccess }: SeedPlan): string[] {
  if (access === undefined) return []
  const { comparedWith, notes } = access
  const basis = comparedWith && `, ${keptAccess ? 'as in' : 'compared with'} ${comparedWith}`
  return listLines(`Access${basis ?? ''}:`, notes)
}

export function accessJson(plan: RecoveryPlan): object | undefined {
  if (plan.action !== 'seed' || plan.access === undefined) return undefined
  const { comparedWith = null, changes, droppedUsers, unread, notes } = plan.access
  return { comparedWith, kept: plan.keptAccess !== undefined, changes, droppedUsers, unread, notes }
}

export function planLines(facts: RecoveryFacts, plan: RecoveryPlan): string[] {
  const { local, name, peerUrls } = facts
  if (plan.action !== 'seed' && plan.action !== 'join')
    return [`${headings[plan.action]}: ${plan.reason}.`]
  const keepsData = plan.action === 'seed' && plan.source === 'local'
  return [
    ...(plan.action === 'join'
      ? [`Plan: join the cluster at ${plan.peerUrls[0]} (${plan.reason}).`]
      : [
          `Plan: recover from the ${keepsData ? 'local data' : plan.source} (${plan.reason}).`,
          isSoleMember(facts)
            ? `Member ${name} will serve as the only member.`
            : `Member ${name} will serve alone until the others join it at ${peerUrls.join(', ')}.`,
        ]),
    ...(keepsData || local.kind === 'empty'
      ? []
      : ['The local data will be set aside, not deleted.']),
    ...listLines('Gives up:', plan.givesUp),
    ...(plan.action === 'seed' && !keepsData ? restoreEffects : []),
    ...(plan.action === 'seed' ? accessLines(plan) : []),
    ...listLines('Losses in numbers:', plan.losses ? lossLines(plan.losses) : []),
    ...listLines('Running programs:', plan.losses?.warnings ?? []),
  ]
}

export function listLines(heading: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [heading, ...items.map((item) => `  ${item}`)]
}

/** The signs that a plan follows from a mistake, for standard error. */
export function planWarnings(
  facts: RecoveryFacts,
  { action }: RecoveryPlan,
  hasDefaultDirectory: boolean,
): string[] {
  if (action === 'join' && hasUnusedRestore(facts) && facts.prepared?.isDeliberate) {
    return [
      `joining gives up the restore that an earlier run has prepared here. ${advise('keep-unused-restore')}`,
    ]
  }
  if (action === 'reject' && hasDefaultDirectory && facts.local.kind === 'empty')
    return [`the default data directory has no data. ${advise('name-member-settings')}`]
  return []
}
