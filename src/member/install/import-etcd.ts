// Installs a data directory beside etcd's files, and leaves it closed.

import { toHexId } from '../../base/ids.js'
import { etcdDatabasePath } from '../data-directory/import-record.js'
import { type InstallOptions, installData } from '../data-directory/install.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import { type EtcdSource, withEtcdFiles } from '../etcd/etcd-source.js'
import type { Startup } from '../startup.js'

export interface SnapshotLoadOptions
  extends InstallOptions,
    Pick<Startup, 'configuration' | 'environment'> {
  readonly path: string
  readonly identity: MemberIdentity
  /** The last known Raft term. Default: the snapshot's. */
  readonly term: number | undefined
}

export interface ImportExtras {
  /** Creates the data directory from an etcd database, with its revisions and history. Returns what it holds. */
  readonly restoreSnapshot: (
    options: SnapshotLoadOptions,
  ) => Promise<Readonly<Record<'revision' | 'changes' | 'leases' | 'topics', number>>>
}

/** Installs a stopped etcd member's data, to continue from `term`. */
export function loadEtcd(
  startup: Startup,
  extras: ImportExtras,
  etcd: EtcdSource,
  term?: number,
): Promise<void> {
  return etcd.ifUnchanged(() => importRestored(startup, extras, etcd.identity, term))
}

/** Installs only the identity, for a member that receives the data through Raft. */
export function followEtcd({ environment }: Startup, etcd: EtcdSource): Promise<void> {
  return etcd.ifUnchanged(async (location, imported) => {
    await installData(location, (create) => create(etcd.identity), { imported })
    environment.logger.info(
      "receiving etcd's data from another member; its files are no longer used or updated",
    )
  })
}

/**
 * Installs etcd's database, which must hold all of the cluster's data, beside etcd's files.
 * @throws MetastoreError `data-directory-unusable`, `data-corrupt`
 */
export function importRestored(
  { configuration, environment }: Startup,
  extras: ImportExtras,
  identity: MemberIdentity,
  term?: number,
): Promise<void> {
  const { logger } = environment
  return withEtcdFiles(configuration, environment, async ({ dataDirectory }, imported) => {
    const path = etcdDatabasePath(dataDirectory)
    logger.info("importing etcd's data", { path })
    const options = { path, configuration, environment, identity, imported, term }
    const { revision, changes, leases, topics } = await extras.restoreSnapshot(options)
    const fields = { memberId: toHexId(identity.memberId), revision, changes, leases }
    logger.info("imported etcd's data; its files are no longer used or updated", fields)
    if (topics > 0)
      logger.warn('topic records are not imported; partitions start empty', { topics })
  })
}
