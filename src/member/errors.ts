// Why a member does not start, or stops, and what the operator can do.

import { sep } from 'node:path'
import { excerpt, quote, shellWord } from '../base/encoding/quoting.js'
import { type ErrorCode, errorCatalogue } from '../base/errors/error-catalogue.js'
import { configurationError, MetastoreError } from '../base/errors/errors.js'
import { toHexId } from '../base/ids.js'
import { advise } from '../domain/remedies/advise.js'
import { withOwnAccept } from './accept-hint.js'
import type { DataExtent } from './admission/identity-gate.js'
import type { MemberConfiguration } from './configuration/index.js'
import type { ClusterMember, MemberIdentity } from './data-directory/member-identity.js'
import { recoverCommand } from './recover-command.js'

type Flags = MemberConfiguration

export function addCommand({
  name,
  initialAdvertisePeerUrls: urls,
}: Pick<Flags, 'name' | 'initialAdvertisePeerUrls'>): string {
  return `metastore member add ${shellWord(name)} --peer-urls=${shellWord(urls.join())}`
}

/** A member does not start with only one of its two directories. */
function startEmpty({ name, dataDirectory, walDirectory }: Flags): string {
  const next = advise('replace-member', { name: shellWord(name) })
  if (dataDirectory === undefined) return next
  const isInside =
    walDirectory === undefined || (walDirectory + sep).startsWith(dataDirectory + sep)
  const paths = isInside ? [dataDirectory] : [dataDirectory, walDirectory]
  return advise('move-directories-away', { paths: paths.map(shellWord).join(' and '), next })
}

export function startError(
  flags: Pick<Flags, 'dataDirectory'>,
  code: ErrorCode,
  problem: string,
): MetastoreError {
  const place = flags.dataDirectory === undefined ? '' : `data directory ${flags.dataDirectory}: `
  return new MetastoreError(code, `${place}${problem}`)
}

/** An empty member has found its cluster's data under another identity, and must start again. */
export class OutdatedStart extends MetastoreError {
  constructor(flags: Flags, place: string) {
    const message = `this member is empty, and its cluster's data is in ${place}; ${startEmpty(flags)}`
    super('data-lost', message)
  }
}

/** What a recovered member has found no longer holds, so it must decide again how to start. */
export class RecoveryChanged extends MetastoreError {
  constructor() {
    super('no-leader', 'the recovery has changed while this member was starting')
  }
}

export function recoverAgainError(flags: Flags, problem: string): MetastoreError {
  const steps = advise('recover-and-start', { command: recoverCommand(flags) })
  return startError(flags, 'data-directory-unusable', `${problem}\n${steps}`)
}

/** Adds the remedy for a member whose own files are incomplete or corrupt. */
export function withDamageRemedy(cause: MetastoreError, flags: Flags): MetastoreError {
  if (flags.dataDirectory === undefined) return cause
  const remedy = advise('recover-damaged-member', { command: recoverCommand(flags) })
  return new MetastoreError(cause.code, `${cause.message}\n${remedy}`, { cause })
}

/** For an empty member that the peer knew with its data. */
export function replacedError(flags: Flags, id: bigint, peerId?: bigint): MetastoreError {
  const peer = peerId === undefined ? 'a peer' : `member ${toHexId(peerId)}`
  const problem =
    `member ${toHexId(id)} has already been bootstrapped, according to ${peer}; ` +
    'restarting it without its data could lose committed writes; ' +
    advise('replace-empty-member', { name: shellWord(flags.name) })
  return startError(flags, 'data-lost', problem)
}

export function recordedLossError(flags: Flags, id: bigint): MetastoreError {
  const problem =
    `member ${toHexId(id)} has already been bootstrapped and has lost its data, as a peer reported earlier; ` +
    `${advise('replace-empty-member', { name: shellWord(flags.name) })}.\n` +
    `${withOwnAccept(flags, advise('create-empty-cluster'))}\n` +
    advise('recover-if-most-lost', { command: recoverCommand(flags) })
  return startError(flags, 'data-lost', problem)
}

export function unlistedError(flags: Flags, problem: string, hint: string): MetastoreError {
  // Start scripts look for etcd's words in the log.
  const removed = `${errorCatalogue['member-removed'].message}, or was never added`
  return startError(flags, 'data-lost', `${removed}: ${problem}; ${hint}`)
}

/** Without data, a removal is reported as data loss. */
export function removedError(
  flags: Flags,
  { memberId }: MemberIdentity,
  code: 'member-removed' | 'data-lost' = 'member-removed',
): MetastoreError {
  const steps =
    flags.dataDirectory === undefined
      ? `1. Run: ${addCommand(flags)}\n2. Start it with --initial-cluster-state=existing`
      : advise('add-and-recover', { add: addCommand(flags), command: recoverCommand(flags) })
  const message = `${errorCatalogue['member-removed'].message}: member ${toHexId(memberId)} was removed from the cluster, and its ID cannot be reused; to rejoin:\n${steps}`
  return new MetastoreError(code, message)
}

export function supersededError(flags: Flags, identity: MemberIdentity): MetastoreError {
  if (flags.dataDirectory === undefined) return removedError(flags, identity)
  const problem = `a recovery has replaced member ${toHexId(identity.memberId)}, and other members have continued without it. Its data is kept`
  const message = `${errorCatalogue['member-removed'].message}: ${problem}.\n${wayBack(flags)}\n${keepTheirs(flags)}\n${keepOwn(flags)}`
  return new MetastoreError('member-removed', message)
}

/** For a member that has mistaken a rehearsal for a recovery. After a real one, it stops again once it meets the recovered members. */
function wayBack(flags: Flags): string {
  const hasArchive = flags.backups?.continuous !== undefined
  const steps = advise('resume-after-rehearsal', {
    inBackup: hasArchive ? ', and correct --backup-directory if it has changed' : '',
    afterwards: hasArchive ? ` ${advise('reclaim-rehearsed-backup')}` : '',
  })
  return withOwnAccept(flags, steps)
}

export function entriesLostError({ memberId, name }: MemberIdentity): MetastoreError {
  const message = `member ${toHexId(memberId)} has lost log entries that it had acknowledged; ${advise('replace-damaged-member', { name: shellWord(name) })}`
  return new MetastoreError('data-lost', message)
}

export function noPeersError(): MetastoreError {
  const message = 'cannot join a cluster: --initial-cluster lists no other member'
  return new MetastoreError('data-directory-unusable', message)
}

export function noEtcdDataError(flags: Flags): MetastoreError {
  const message =
    `--migrate-from-etcd: data directory ${flags.dataDirectory} contains no etcd data; ` +
    advise('find-etcd-data', { name: shellWord(flags.name) })
  return new MetastoreError('data-lost', message)
}

export function otherClusterError(flags: Flags, voters: readonly ClusterMember[]): MetastoreError {
  const members = voters.map((each) => excerpt(`${each.name}=${each.peerUrls[0] ?? ''}`))
  return configurationError(
    `the backup is of a cluster that may still be running, and this member is not among its voters (${members.join(', ')}); ` +
      `give a new cluster its own --backup-directory, or run: ${addCommand(flags)}`,
  )
}

export function lookalikeError(flags: Flags, { name }: ClusterMember): MetastoreError {
  return configurationError(
    `the backup belongs to member ${quote(name)}, and this member is ${quote(flags.name)}; ${advise('use-own-backup')}.\n` +
      advise('recover-if-renamed', { command: recoverCommand(flags) }),
  )
}

export function liveWriterError(): MetastoreError {
  return configurationError(
    `a running member still writes to the backup; ${advise('use-own-backup')}.\n${advise('replace-running-cluster')}`,
  )
}

export function restoreError(cause: MetastoreError): MetastoreError {
  return new MetastoreError(cause.code, `--restore-if-empty: ${cause.message}`, { cause })
}

/** Adds the remedy for a backup that is not restored automatically. */
export function withManualRestore(cause: MetastoreError, flags: Flags): MetastoreError {
  const message = `${cause.message}\n${advise('recover-to-choose', { command: recoverCommand(flags) })}`
  return new MetastoreError(cause.code, message, { cause })
}

function chooseData(flags: Flags): string {
  return `${keepOwn(flags)}\n${keepTheirs(flags)}`
}

function keepOwn(flags: Flags): string {
  return advise('keep-own-data', { command: recoverCommand(flags) })
}

function keepTheirs(flags: Flags): string {
  return advise('keep-their-data', { command: recoverCommand(flags) })
}

/** For a member whose data does not belong with that of the peers. */
export function mismatchError(
  flags: Flags,
  own: DataExtent,
  peers: ReadonlyMap<bigint, DataExtent>,
): MetastoreError {
  const theirs = [...peers].map(([id, peer]) => `member ${toHexId(id)} ${describeExtent(peer)}`)
  const problem =
    `its data and that of member ${[...peers.keys()].map(toHexId).join(' and ')} come from different bootstraps of the cluster: ` +
    'some members started on empty directories or from different backups. No data was changed. ' +
    `This member ${describeExtent(own)}; ${theirs.join('; ')}.\n${chooseData(flags)}`
  return startError(flags, 'bootstrap-mismatch', problem)
}

export function recordedMismatchError(flags: Flags): MetastoreError {
  const problem =
    "its data and its peers' come from different bootstraps of the cluster, as an earlier start found.\n" +
    `${chooseData(flags)}\n${withOwnAccept(flags, advise('forget-mismatch'))}`
  return startError(flags, 'bootstrap-mismatch', problem)
}

/** Explains why the flag did not overcome an error. */
export function withSpentForce(cause: MetastoreError, flags: Flags): MetastoreError {
  const message = `${cause.message}\n${withOwnAccept(flags, advise('renew-spent-force'))}`
  return new MetastoreError(cause.code, message)
}

function describeExtent({ revision = 0, lastWriteMs = 0 }: DataExtent): string {
  if (revision === 0) return 'runs a release that does not report its revision'
  // A peer's value may be outside the range of dates.
  const time = lastWriteMs > 0 ? new Date(lastWriteMs).toJSON() : null
  return `is at revision ${revision} (last write: ${time ?? (revision === 1 ? 'none' : 'unknown')})`
}
