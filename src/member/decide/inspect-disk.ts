import { join } from 'node:path'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { advise } from '../../domain/remedies/advise.js'
import { etcdFolderName, importRecordName, recordFileName } from '../data-directory/entries.js'
import { type EtcdFiles, readEtcdFiles, recordOf } from '../data-directory/import-record.js'
import {
  type DirectoryLocation,
  partsOf,
  unusable,
  withReason,
} from '../data-directory/location.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import { survey } from '../data-directory/survey.js'
import { checkVersions } from '../data-directory/version-check.js'
import { restoredIdentity } from '../etcd/etcd-source.js'

export type DiskState =
  /** Includes what an interrupted install without data leaves. */
  | { readonly kind: 'empty' }
  /** An unfinished restore, which must never become an empty cluster. */
  | { readonly kind: 'interrupted' }
  | { readonly kind: 'data'; readonly identity: MemberIdentity; readonly isFromEtcd: boolean }
  /** etcd's files, not yet imported. The identity is set after `etcdutl snapshot restore`. */
  | { readonly kind: 'etcd'; readonly restoredIdentity: MemberIdentity | undefined }
  /** etcd's files were imported, so they are stale, and the member's own data is gone. */
  | { readonly kind: 'imported-data-lost' }

/**
 * Says what a member's directories hold. Does not modify the disk.
 * @throws MetastoreError `data-directory-unusable`, `program-too-old`, or `data-lost` if only a part
 * of imported data is left
 */
export function inspectDisk(location: DirectoryLocation): Promise<DiskState> {
  const has = (name: string) => location.disk.fileSystem.exists(join(location.dataDirectory, name))
  return withReason(location, async () => {
    await checkVersions(location)
    const etcd = await readEtcdFiles(location)
    const record = etcd && (await recordOf(location, etcd))
    const { identity, unfinished } = await survey(location, etcd !== undefined).catch(
      async (cause: unknown) => {
        if (!record?.isComplete || (await has(recordFileName))) throw cause
        throw new MetastoreError(
          'data-lost',
          `the data imported from etcd is incomplete: ${messageOf(cause)}`,
          { cause },
        )
      },
    )
    if (identity !== undefined) {
      if (etcd !== undefined && record === undefined) throw conflict(location, etcd)
      return { kind: 'data', identity, isFromEtcd: await has(importRecordName) }
    }
    if (etcd !== undefined && !record?.isComplete) {
      return { kind: 'etcd', restoredIdentity: await restoredIdentity(location, etcd) }
    }
    if (unfinished === 'loading') return { kind: 'interrupted' }
    return { kind: (await has(importRecordName)) ? 'imported-data-lost' : 'empty' }
  })
}

function conflict(location: DirectoryLocation, etcd: EtcdFiles): MetastoreError {
  const paths = partsOf(location).map(({ path }) => path)
  const cause = etcd.lastSegment
    ? 'etcd has run here, or a snapshot was restored here'
    : `${etcd.walDirectory} has no etcd WAL; check --wal-dir`
  return unusable(
    location,
    `contains both metastore's data and etcd data that was not imported (${cause}); ` +
      `${advise('keep-metastore-data', { path: join(location.dataDirectory, etcdFolderName) })}; ` +
      advise('keep-etcd-data', { paths: paths.join(' and ') }),
  )
}
