import type { Catalogue } from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { DataDirectory } from '../data-directory/data-directory.js'
import { type InstallOptions, install } from '../data-directory/install.js'
import { unusable } from '../data-directory/location.js'
import { isSameMember, type MemberIdentity } from '../data-directory/member-identity.js'
import type { Decision } from '../decide/decide-start.js'
import type { FoundArchive } from '../decide/facts.js'
import { directoryOf } from '../decide/read-disk.js'
import { restoreError } from '../errors.js'
import type { Start, Startup } from '../startup.js'
import { followEtcd, type ImportExtras, importRestored, loadEtcd } from './import-etcd.js'
import { openSpace } from './open-space.js'

export interface ArchiveLoadOptions extends Pick<Startup, 'configuration' | 'environment'> {
  readonly identity: MemberIdentity
  readonly target: Target
  readonly catalogue: Catalogue
  readonly timeline: string
  readonly signal: AbortSignal | undefined
}

export interface LoadedArchive {
  readonly timeline: string
  /** The last revision in the backup, and its time. */
  readonly restoredRevision: number
  readonly restoredTime: string | undefined
  /** When the topic records were saved, if there are any. */
  readonly recordsTime: string | undefined
  readonly warnings: readonly string[]
  /** What to do about clients, since nothing shows whether the backup had every write. */
  readonly advice: readonly string[]
}

export interface InstallExtras extends ImportExtras {
  /** Creates the data directory from the latest state in a continuous backup. */
  readonly restoreArchive: (options: ArchiveLoadOptions) => Promise<LoadedArchive>
}

/** Carries out a decision, and returns the locked data directory, if the member has one. */
export async function installDirectory(
  startup: Startup,
  extras: InstallExtras,
  { start, etcd, archive, setsAside }: Decision,
): Promise<DataDirectory | undefined> {
  const { environment, markers } = startup
  const { kind, identity, term } = start
  const location = directoryOf(startup)
  if (location === undefined) return undefined
  const options: InstallOptions = {
    setsAside,
    onSetAside: (copy) => environment.logger.warn("moved the member's data aside", copy),
  }
  switch (kind) {
    case 'create':
      return install(location, identity)
    case 'join':
    case 'replace':
      await markers.write('joining', identity.memberId)
      if (etcd === undefined) return install(location, identity, options)
      await followEtcd(startup, etcd)
      break
    case 'migrate':
      await (etcd
        ? loadEtcd(startup, extras, etcd, term)
        : importRestored(startup, extras, identity))
      break
    case 'restore':
      await restore(startup, extras, { ...options, identity }, archive)
      break
    case 'restart':
    case 'force':
      // Recovery and locking may need the reserves of an earlier run.
      await openSpace(startup)
  }
  const directory = await DataDirectory.open(location)
  if (isSameMember(directory.identity, identity)) return directory
  await directory.close()
  throw unusable(location, 'was just initialized by another member')
}

async function restore(
  { configuration, environment }: Startup,
  { restoreArchive }: InstallExtras,
  options: InstallOptions & Pick<Start, 'identity'>,
  { source }: FoundArchive,
): Promise<void> {
  const { logger, signal } = environment
  invariant(source !== undefined, 'a restore has an archive')
  const timeline = source.timeline.id
  const request = { ...options, ...source, configuration, environment, timeline, signal }
  const { warnings, advice, ...fields } = await restoreArchive(request).catch((error: unknown) => {
    const isFinal = error instanceof MetastoreError && error.code !== 'backup-unreachable'
    throw isFinal ? restoreError(error) : error
  })
  const location = source.target.locate()
  logger.warn('restored the cluster from its backup', { location, ...fields })
  for (const warning of warnings) logger.warn('the restore is incomplete', { warning })
  for (const hint of advice)
    logger.warn('any writes that had not reached the backup are lost', { hint })
}
