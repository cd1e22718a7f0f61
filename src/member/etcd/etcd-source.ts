import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { ExposedPeerError } from '../../domain/problems/exposed-peers.js'
import { advise } from '../../domain/remedies/advise.js'
import type { SeedOffer } from '../../wire/index.js'
import { exposedPeerUrl, type MemberConfiguration } from '../configuration/index.js'
import { type EtcdFiles, readEtcdFiles } from '../data-directory/import-record.js'
import { type DirectoryLocation, locationOf, unusable } from '../data-directory/location.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import type { MemberEnvironment } from '../environment.js'
import { etcdOffer } from './etcd-offers.js'
import type { EtcdState } from './etcd-state.js'
import { loadEtcdReaders } from './load-readers.js'

type Environment = Pick<MemberEnvironment, 'disk' | 'logger' | 'signal'>

/** Members that are restored one by one from their own files would not have the same data. */
export const migrationAdvice = advise('migrate-etcd-data')

/** The files of a stopped etcd member. */
export interface EtcdSource {
  readonly identity: MemberIdentity
  readonly offer: SeedOffer
  /** Calls `work` with the files, or rejects if they have changed since the offer. */
  ifUnchanged(work: (location: DirectoryLocation, etcd: EtcdFiles) => Promise<void>): Promise<void>
  /** Releases etcd's lock. Idempotent. */
  close(): Promise<void>
}

/** @throws MetastoreError `data-directory-unusable`, also while etcd runs */
export function openEtcdSource(
  configuration: MemberConfiguration,
  environment: Environment,
): Promise<EtcdSource> {
  const { disk, logger } = environment
  return withEtcdFiles(configuration, environment, async (location, offered) => {
    // etcd locks its last segment while it runs, and does not start while this is held.
    const lock = await disk.lockFile(offered.lastSegment ?? '')
    if (lock === undefined)
      throw unusable(location, 'is in use by etcd or another migration; shut that down first')
    const state = await readStoppedEtcd(location, offered).catch(async (error: unknown) => {
      await lock.close()
      throw error
    })
    const { memberId, clusterId, members, isAuthEnabled, ...position } = state
    const exposed = isAuthEnabled && exposedPeerUrl(configuration, members)
    if (exposed) {
      await lock.close()
      throw new ExposedPeerError(exposed)
    }
    const { engine, name } = configuration
    const identity = { engine, name, memberId, clusterId, initialMembers: members }
    logger.info('migrating from etcd', { members: members.map(({ name }) => name), ...position })
    if (isAuthEnabled && !configuration.anonymousClientUrls) {
      logger.warn(
        `etcd has authentication on, so clients that list the members before they log in will fail, such as Patroni up to 4.1.0; ${advise('open-member-list-after-migration')}`,
      )
    }
    return {
      identity,
      offer: etcdOffer(state),
      ifUnchanged: (work) =>
        withEtcdFiles(configuration, environment, (_, etcd) => {
          if (etcd.digest === offered.digest) return work(location, etcd)
          throw unusable(location, 'changed during the migration; shut down etcd, and start again')
        }),
      close: () => lock.close(),
    }
  })
}

/** Returns undefined unless etcd's files are a fresh snapshot restore. */
export async function restoredIdentity(
  location: DirectoryLocation,
  { lastSegment, wal, walDirectory }: EtcdFiles,
): Promise<MemberIdentity | undefined> {
  if (lastSegment === undefined) {
    throw unusable(
      location,
      `contains etcd data, but ${walDirectory} has no WAL; correct --wal-dir`,
    )
  }
  const identity = wal && (await loadEtcdReaders()).readRestoredIdentity(wal)
  return identity && { ...identity, engine: location.engine }
}

/** @throws MetastoreError `data-directory-unusable` for any other error of `work` */
export async function withEtcdFiles<T>(
  configuration: MemberConfiguration,
  { disk, signal }: Environment,
  work: (location: DirectoryLocation, etcd: EtcdFiles) => Promise<T>,
): Promise<T> {
  const location = locationOf(configuration, disk)
  try {
    const etcd = await readEtcdFiles(location)
    if (etcd?.lastSegment === undefined) throw new Error('its database or WAL is missing')
    return await work(location, etcd)
  } catch (error) {
    signal?.throwIfAborted()
    if (error instanceof MetastoreError) throw error
    throw unusable(location, `cannot import etcd's data: ${messageOf(error)}`, error)
  }
}

/**
 * etcd records no shutdown. It keeps a preallocated `.tmp` segment until it closes the WAL, and then
 * always commits to the database. A copy that loses the order of the two counts as a crash.
 */
async function wasShutDown({ disk }: DirectoryLocation, etcd: EtcdFiles): Promise<boolean> {
  const names = await disk.fileSystem.list(etcd.walDirectory)
  if (names.some((name) => name.endsWith('.tmp'))) return false
  return etcd.modifiedMs >= (await disk.modifiedMs(etcd.lastSegment ?? ''))
}

async function readStoppedEtcd(location: DirectoryLocation, etcd: EtcdFiles): Promise<EtcdState> {
  const { readEtcdState } = await loadEtcdReaders()
  return readEtcdState(location.disk.fileSystem, {
    dataDirectory: location.dataDirectory,
    walDirectory: etcd.walDirectory,
    wasShutDown: await wasShutDown(location, etcd),
    members: (await restoredIdentity(location, etcd))?.initialMembers,
  })
}
