// Whether `snapshot restore` repeats a restore that has served. Both would continue at the same revision.

import { basename, dirname, join, resolve } from 'node:path'
import {
  type Catalogue,
  planRestore,
  readCatalogue,
  readLatestMembers,
  snapshotDateMs,
  type Timeline,
} from '../../../archive/format/index.js'
import { replayPlan } from '../../../archive/replay/index.js'
import {
  openObject,
  openTarget,
  splitLocation,
  type Target,
} from '../../../archive/target/index.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { readIdentities } from '../../../member/admission/identities-file.js'
import { locationOf } from '../../../member/data-directory/location.js'
import { identityFromFlags } from '../../../member/decide/facts.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { recordedMember } from '../../../store/mvcc/index.js'
import { withSnapshot } from '../../backup/restore/restore.js'
import { defaultRaise, raiseByToken, tokenAbove } from '../../backup/restore/restored-revision.js'
import type { RestoreSource, Run } from './look.js'
import { withScratch } from './scratch.js'

/** Of the data directory's neighbors, and of a backup's newest snapshots. */
const maxDirectories = 1000
const maxSnapshots = 10

/** Allows for writes that no copy shows. */
const margin = defaultRaise / 2

type Source = Extract<RestoreSource, { kind: 'snapshot' }>

interface Search extends Pick<Run, 'configuration' | 'environment'> {
  /** It depends on the token. */
  readonly memberId: bigint
  /** A copy that has reached this revision is in the way of the restore. */
  readonly least: number
  /** The snapshot's revision and members. */
  readonly saved: number
  readonly savedIds: ReadonlySet<bigint>
}

/** A copy of a cluster's data. */
interface Finding {
  readonly location: string
  readonly revision: number
  /** Whether this member has run there. If only others have, this may be the last run of one restore. */
  readonly hasRun: boolean
  /** Whether it is known to stay below the restored revision. A backup is not, because it may lag. */
  readonly isBehind?: boolean
}

/**
 * A member's old data or a backup may be missing or unreadable, and then shows nothing.
 * @param raisedBy `--bump-revision`
 * @returns whether there is old data, and the restore is ahead of every copy
 * @throws MetastoreError `configuration-invalid`
 */
export async function requireUnusedToken(
  run: Pick<Run, 'configuration' | 'environment'>,
  source: Source,
  raisedBy: number | undefined,
): Promise<boolean> {
  const { initialCluster, initialClusterToken: token } = run.configuration
  // A single member goes by its clock.
  if (initialCluster.length < 2 || raisedBy === 0) return false
  const read = async (file: EtcdSnapshot) => ({
    saved: Math.max(file.revision, file.compactedRevision),
    savedIds: new Set((await file.cluster().catch(() => undefined))?.members.map(({ id }) => id)),
  })
  const { saved, savedIds } = await withSnapshot(source.path, read, source.files)
  const raise = raisedBy ?? raiseByToken(token)
  const least = saved + raise - (raise >= defaultRaise ? margin : 0)
  const { memberId } = identityFromFlags(run.configuration)
  const search = { ...run, least, saved, savedIds, memberId }
  const found = [...(await searchOldData(search)), ...(await searchBackups(search, source))]
  const proof = found.find(({ hasRun }) => hasRun)
  if (proof === undefined) return found.length > 0 && found.every(({ isBehind }) => isBehind)
  const needed = Math.max(...found.map(({ revision }) => revision)) + margin - saved
  const next = raisedBy === undefined ? tokenAbove(needed) : undefined
  const revisions = String(defaultRaise * (1 + Math.floor(needed / defaultRaise)))
  const remedy = next
    ? advise('restore-with-next-token', { token: next })
    : advise('bump-past-backups', { revisions })
  throw configurationError(
    `snapshot restore: ${proof.location} shows that this member has already run with the token ${excerpt(token)} and reached revision ${proof.revision}, so revisions would be reused and watchers would miss events; ${remedy}`,
  )
}

/** Operators rename the old directory, or restore beside it. A second `mv` to one name nests it. */
async function searchOldData(search: Search): Promise<Finding[]> {
  const { disk } = search.environment
  const { fileSystem } = disk
  const { dataDirectory, walDirectory = dataDirectory } = locationOf(search.configuration, disk)
  const own = resolve(walDirectory)
  const names = await fileSystem.list(dirname(own)).catch(() => [])
  const found: Finding[] = []
  for (const name of names.slice(0, maxDirectories)) {
    const neighbor = join(dirname(own), name)
    for (const directory of [neighbor, join(neighbor, basename(own))]) {
      const identities = await readIdentities({ fileSystem, directory }).catch(() => undefined)
      if (identities === undefined) continue
      const { admitted, restoredRevision: revision } = identities
      const isInWay = revision >= search.least
      // A recovery raises the revision without recording that here, but its members have new IDs.
      const isKnown =
        revision > search.saved || (admitted.size > 0 && search.savedIds.isSupersetOf(admitted))
      const hasRun = isInWay && admitted.has(search.memberId)
      found.push({ location: directory, revision, hasRun, isBehind: isKnown && !isInWay })
    }
  }
  return found
}

async function searchBackups(search: Search, { path, keyFile }: Source): Promise<Finding[]> {
  const { backups } = search.configuration
  const { clock, disk, random } = search.environment
  const { folder, name } = splitLocation(path)
  const keyFiles = new Map<string, string | undefined>()
  if (snapshotDateMs(name) !== undefined) keyFiles.set(folder, keyFile)
  if (backups) keyFiles.set(backups.directory, backups.keyFile ?? keyFiles.get(backups.directory))
  const searchOne = async (location: string, key: string | undefined) => {
    const options = { files: disk.fileSystem, random, clock, keyFile: key }
    const target = await openTarget(location, options)
    return searchBackup(search, target).finally(() => target.close())
  }
  const found: Finding[] = []
  for (const [location, key] of keyFiles)
    found.push(...(await searchOne(location, key).catch(() => [])))
  return found
}

/** A member records its client URLs when it first serves. */
async function searchBackup(search: Search, target: Target): Promise<Finding[]> {
  const catalogue = await readCatalogue(target)
  const found: Finding[] = []
  const addSnapshot = async (name: string) => {
    const snapshot = await EtcdSnapshot.open(await openObject(target, name, {}))
    const revision = Math.max(snapshot.revision, snapshot.compactedRevision)
    if (revision < search.least) return
    const own = (await snapshot.cluster()).members.find(({ id }) => id === search.memberId)
    found.push({ location: target.locate(name), revision, hasRun: Boolean(own?.clientUrls.length) })
  }
  for (const { name } of catalogue.snapshots.slice(-maxSnapshots))
    await addSnapshot(name).catch(() => {})
  for (const timeline of catalogue.timelines) {
    const { revision } = timeline.end
    if (revision < search.least) continue
    const base = timeline.periods.at(-1)?.bases.at(-1)
    if (base !== undefined) await addSnapshot(base.snapshot).catch(() => {})
    const hasRun =
      found.every((each) => !each.hasRun) &&
      (await hasRunSinceBase(search, target, catalogue, timeline).catch(() => false))
    found.push({ location: target.locate(), revision, hasRun })
  }
  return found
}

async function hasRunSinceBase(
  search: Search,
  target: Target,
  catalogue: Catalogue,
  timeline: Timeline,
): Promise<boolean> {
  const members = await readLatestMembers(target, timeline)
  if (!members?.some(({ id }) => id === search.memberId)) return false
  const plan = planRestore(catalogue, { kind: 'latest' }, timeline.id)
  return withScratch(search, target, plan, async (workspace) => {
    await replayPlan({ target, workspace, plan })
    return Boolean(recordedMember(workspace.engine, search.memberId)?.clientUrls.length)
  })
}
