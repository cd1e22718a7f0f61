// What `metastore recover` changes. The member's next start does the rest, as the recovery record says.

import {
  isAt,
  latestTimelines,
  type Position,
  readCatalogue,
  unforkedId,
  writeClaim,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { randomPositiveId } from '../../base/random.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import { DataCopies } from '../data-directory/data-copies.js'
import { isEntry, recordFileName } from '../data-directory/entries.js'
import { checkInstall } from '../data-directory/install.js'
import {
  type DirectoryLocation,
  entriesOf,
  locationOf,
  partsOf,
  unusable,
  withReason,
} from '../data-directory/location.js'
import { LockedDirectories } from '../data-directory/locked-directories.js'
import type { ClusterMember, MemberIdentity } from '../data-directory/member-identity.js'
import {
  isUnstartedSeed,
  type JoinRecord,
  RecoveryFile,
  recordedId,
  type SeedRecord,
} from '../data-directory/recovery-record.js'
import { survey } from '../data-directory/survey.js'
import { checkVersions } from '../data-directory/version-check.js'
import { identityFromFlags } from '../decide/facts.js'
import type { MemberEnvironment } from '../environment.js'
import { defaultRaise, nameFile, withSnapshot } from '../install/restore/restore.js'
import {
  type ArchiveRestoreOptions,
  damagedBaseWarnings,
  recordsTimeWarnings,
  restoreFromArchive,
} from '../install/restore/restore-archive.js'
import { restoreFromFile } from '../install/restore/restore-file.js'
import { planWithin } from '../install/restore/restore-point.js'

export interface RecoveryContext {
  readonly configuration: MemberConfiguration
  readonly environment: Pick<MemberEnvironment, 'clock' | 'disk' | 'random' | 'signal'>
  /** The configured continuous backup, if it is reachable. */
  readonly backup: Target | undefined
}

type RestoreSource =
  | ({ readonly kind: 'backup' } & Pick<ArchiveRestoreOptions, 'target' | 'point' | 'timeline'>)
  | {
      readonly kind: 'snapshot'
      readonly path: string
      readonly files: Pick<FileSystem, 'open'>
      readonly keyFile?: string | undefined
    }

export type SeedSource = { readonly kind: 'local' } | RestoreSource

export interface SeedRequest {
  readonly source: SeedSource
  /** The old cluster's ID. A restore keeps it, so that returning members learn of their removal. */
  readonly clusterId: bigint | undefined
  /** Every member seen anywhere. The ID is 0n if only the configuration names it. */
  readonly formerMembers: readonly ClusterMember[]
  /** The end of the source. */
  readonly position: Position
  /** The highest seen anywhere. A restore continues above both. */
  readonly highest: SeedRecord['highest']
  /** Whether the operator has knowingly given up any later writes. */
  readonly isDeliberate: boolean
  readonly onProgress?: ArchiveRestoreOptions['onProgress'] | undefined
}

export interface Prepared {
  /** The folder that now holds the member's old data. */
  readonly setAside: string | undefined
  /** The revision of the restored data. */
  readonly revision: number | undefined
  readonly warnings: readonly string[]
}

/**
 * Makes the member's next start serve `source` as a cluster of one. Can be repeated.
 * @throws MetastoreError `data-directory-unusable` if the member is running, or the error of a restore
 */
export async function prepareSeed(
  context: RecoveryContext,
  request: SeedRequest,
): Promise<Prepared> {
  const location = locationOf(context.configuration, context.environment.disk)
  const { source } = request
  if (source.kind !== 'local') await checkSource(context, source)
  const { file, record, setAside } = await whileLocked(location, async (file) => {
    const earlier = file.record
    const owner = source.kind === 'local' ? await ownerOf(location) : undefined
    const record = seedRecord(
      context,
      request,
      owner,
      isUnstartedSeed(earlier) ? earlier : undefined,
    )
    await file.write(record)
    await claimBackup(context, record).catch(async (error: unknown) => {
      await file.write(earlier)
      throw error
    })
    return { file, record, setAside: owner ? undefined : await setDataAside(location) }
  })
  const restored =
    source.kind === 'local'
      ? { revision: undefined, warnings: [] }
      : await restoreAlone(context, source, record, request.onProgress).catch(mentioning(setAside))
  await file.write({ ...record, isReady: true })
  return { ...restored, setAside }
}

/**
 * Sets the member's data aside, and makes its next start join `cluster`. Can be repeated.
 * @throws MetastoreError `data-directory-unusable` if the member is running
 */
export function prepareJoin(
  { configuration, environment }: RecoveryContext,
  { peerUrls, clusterId }: Pick<JoinRecord, 'peerUrls' | 'clusterId'>,
): Promise<Prepared> {
  const location = locationOf(configuration, environment.disk)
  return whileLocked(location, async (file) => {
    const record = { kind: 'join', peerUrls, clusterId, isReady: false } as const
    await file.write(record)
    const setAside = await setDataAside(location)
    await file.write({ ...record, isReady: true })
    return { setAside, revision: undefined, warnings: [] }
  })
}

async function whileLocked<T>(
  location: DirectoryLocation,
  work: (file: RecoveryFile) => Promise<T>,
): Promise<T> {
  // Damaged data is accepted, but not a directory that was never a member's.
  await ((await hasMemberFiles(location)) ? checkVersions(location) : checkInstall(location))
  return LockedDirectories.acquire(location, async (locked) => {
    const result = await work(await RecoveryFile.open(location))
    await locked.release()
    return result
  })
}

async function hasMemberFiles(location: DirectoryLocation): Promise<boolean> {
  for (const part of partsOf(location)) {
    const names = await withReason(part, () => entriesOf(location.disk.fileSystem, part))
    if (names.includes(recordFileName) || names.some(isEntry('retiring', 'started', 'reserve')))
      return true
  }
  return false
}

async function setDataAside(location: DirectoryLocation): Promise<string | undefined> {
  if (!(await hasMemberFiles(location))) return undefined
  const copy = await withReason(location, () => new DataCopies(location).add({ keepsAll: true }))
  return copy.paths.at(-1)
}

async function ownerOf(location: DirectoryLocation): Promise<MemberIdentity> {
  const { identity } = await survey(location)
  if (identity === undefined) throw unusable(location, 'contains no member data')
  return identity
}

/** Finds what it can before the old data moves. */
async function checkSource({ environment }: RecoveryContext, source: RestoreSource): Promise<void> {
  if (source.kind === 'snapshot') {
    const { path, files } = source
    return withSnapshot(path, (snapshot) => snapshot.checkChecksum().catch(nameFile(path)), files)
  }
  planWithin(
    await readCatalogue(source.target, environment.signal),
    source,
    environment.clock.dateMs(),
  )
}

/** @param earlier is that of a previous run, which may have seen data that is set aside by now */
function seedRecord(
  { configuration, environment, backup }: RecoveryContext,
  request: SeedRequest,
  owner: MemberIdentity | undefined,
  earlier: SeedRecord | undefined,
): SeedRecord {
  const configured = identityFromFlags(configuration)
  const known = [
    ...request.formerMembers,
    ...(earlier?.formerMembers ?? []),
    ...configured.initialMembers,
  ].filter(({ id }) => id !== 0n)
  // A returning member believes its removal only from the ID that it expects at this address.
  const predecessor = known.find((each) => isAt(each, advertisedPeerUrls(configuration)))
  const memberId = (owner ?? earlier)?.memberId ?? predecessor?.id ?? configured.memberId
  const others = known
    .filter(({ id }) => id !== memberId)
    .map(({ id, name, peerUrls }) => [`${id} ${peerUrls}`, { id, name, peerUrls }] as const)
  // Data that an earlier run has restored or forced can never rejoin the old cluster as it is.
  const continued = owner && earlier
  return {
    kind: 'seed',
    id: recordedId(randomPositiveId(environment.random)),
    isReady: false,
    stage: continued?.stage ?? 'prepared',
    source: continued?.source ?? request.source.kind,
    clusterId: owner?.clusterId ?? request.clusterId ?? earlier?.clusterId ?? configured.clusterId,
    memberId,
    position: request.position,
    highest: {
      revision: Math.max(request.highest.revision, earlier?.highest.revision ?? 0),
      term: Math.max(request.highest.term, earlier?.highest.term ?? 0),
    },
    isDeliberate: request.isDeliberate,
    isClaimed: backup !== undefined,
    formerMembers: [...new Map(others).values()],
  }
}

async function claimBackup(
  { configuration, environment: { clock, signal }, backup }: RecoveryContext,
  { id, clusterId, position, isDeliberate }: SeedRecord,
): Promise<void> {
  if (backup === undefined) return
  const catalogue = await readCatalogue(backup, signal)
  const ends = [position, ...latestTimelines(catalogue).map(({ end }) => end)]
  const claim = {
    id,
    name: configuration.name,
    peerUrls: advertisedPeerUrls(configuration),
    clusterId,
    position,
    isDeliberate,
    dateMs: Math.max(clock.dateMs(), ...ends.map(({ timeMs }) => timeMs)),
    term: Math.max(...ends.map(({ term }) => term)),
    replaces: [...new Set(catalogue.timelines.map(unforkedId))],
  }
  await writeClaim(backup, claim, signal)
}

async function restoreAlone(
  { configuration, environment }: RecoveryContext,
  source: RestoreSource,
  { clusterId, memberId, highest }: SeedRecord,
  onProgress: SeedRequest['onProgress'] = () => {},
): Promise<Omit<Prepared, 'setAside'>> {
  const { name, engine } = configuration
  const initialMembers = [{ id: memberId, name, peerUrls: advertisedPeerUrls(configuration) }]
  const identity = { name, engine, clusterId, memberId, initialMembers }
  const options = {
    configuration,
    environment,
    identity,
    highest,
    isSeed: true,
    raisedBy: defaultRaise,
  }
  const { signal } = environment
  if (source.kind === 'snapshot') {
    const onRestored = () => signal?.throwIfAborted()
    const restored = await restoreFromFile(
      { ...options, path: source.path, keyFile: source.keyFile, onRestored },
      source.files,
    )
    return {
      revision: restored.revision,
      warnings: [...restored.warnings, ...restored.missingRecords],
    }
  }
  const restored = await restoreFromArchive({
    ...options,
    ...source,
    relativeText: undefined,
    signal,
    onProgress,
  })
  const warnings = [
    ...damagedBaseWarnings(restored),
    ...restored.warnings,
    ...restored.missingRecords,
    ...recordsTimeWarnings(restored),
  ]
  return { revision: restored.revision, warnings }
}

function mentioning(setAside: string | undefined): (cause: unknown) => never {
  return (cause) => {
    if (setAside === undefined || !(cause instanceof MetastoreError)) throw cause
    throw new MetastoreError(
      cause.code,
      `${messageOf(cause)}; this member's old data is in ${setAside}`,
      { cause },
    )
  }
}
