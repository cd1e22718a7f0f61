import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { DataDirectory } from '../data-directory/data-directory.js'
import { type InstallOptions, install } from '../data-directory/install.js'
import { unusable } from '../data-directory/location.js'
import { isSameMember } from '../data-directory/member-identity.js'
import type { Decision } from '../decide/decide-start.js'
import type { FoundArchive } from '../decide/read-archive.js'
import { directoryOf } from '../decide/read-disk.js'
import { restoreError } from '../errors.js'
import type { Start, Startup } from '../startup.js'
import { followEtcd, importRestored, loadEtcd } from './import-etcd.js'
import { openSpace } from './open-space.js'

/** Carries out a decision, and returns the locked data directory, if the member has one. */
export async function installDirectory(
  startup: Startup,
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
      await (etcd ? loadEtcd(startup, etcd, term) : importRestored(startup, identity))
      break
    case 'restore':
      await restore(startup, { ...options, identity }, archive)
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
  options: InstallOptions & Pick<Start, 'identity'>,
  { source }: FoundArchive,
): Promise<void> {
  const { logger, signal, restoreArchive } = environment
  invariant(source !== undefined && restoreArchive !== undefined, 'a restore has an archive')
  const timeline = source.timeline.id
  const request = { ...options, ...source, configuration, environment, timeline, signal }
  const { warnings, ...fields } = await restoreArchive(request).catch((error: unknown) => {
    const isFinal = error instanceof MetastoreError && error.code !== 'backup-unreachable'
    throw isFinal ? restoreError(error) : error
  })
  const location = source.target.locate()
  logger.warn('restored the cluster from its backup', { location, ...fields })
  for (const warning of warnings) logger.warn('the restore is incomplete', { warning })
}
