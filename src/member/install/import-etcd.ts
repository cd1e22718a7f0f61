// Installs a data directory beside etcd's files, and leaves it closed.

import { lazy } from '../../base/async/lazy.js'
import { toHexId } from '../../base/ids.js'
import { etcdDatabasePath } from '../data-directory/import-record.js'
import { installData } from '../data-directory/install.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import { type EtcdSource, withEtcdFiles } from '../etcd/etcd-source.js'
import type { Startup } from '../startup.js'

/** Few starts need this module. Only the first call takes real time, so a simulation makes it in advance. */
export const loadRestore = lazy(() => import('./restore/restore.js'))

/** Installs a stopped etcd member's data, to continue from `term`. */
export function loadEtcd(startup: Startup, etcd: EtcdSource, term?: number): Promise<void> {
  return etcd.ifUnchanged(() => importRestored(startup, etcd.identity, term))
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
  identity: MemberIdentity,
  term?: number,
): Promise<void> {
  const { logger, signal } = environment
  return withEtcdFiles(configuration, environment, async ({ dataDirectory }, imported) => {
    const path = etcdDatabasePath(dataDirectory)
    logger.info("importing etcd's data", { path })
    const { restoreDataDirectory } = await loadRestore()
    const onRestored = () => signal?.throwIfAborted()
    const options = { path, configuration, environment, identity, imported, term, onRestored }
    const { revision, changes, leases, topics } = await restoreDataDirectory({
      ...options,
      raisedBy: 0,
    })
    const fields = { memberId: toHexId(identity.memberId), revision, changes, leases }
    logger.info("imported etcd's data; its files are no longer used or updated", fields)
    if (topics > 0)
      logger.warn('topic records are not imported; partitions start empty', { topics })
  })
}
