import { join } from 'node:path'
import { shellWord } from '../../base/encoding/quoting.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { buildingFolder, isCreatedByRestore } from './restored-files.js'

/** Marks a directory that metastore shares with the etcd files that it was imported from. */
export const importRecordName = 'etcd-import.json'
export const etcdFolderName = 'member'

export function etcdDatabasePath(dataDirectory: string): string {
  return join(dataDirectory, etcdFolderName, 'snap', 'db')
}

export function isEtcdWalSegment(name: string): boolean {
  return name.endsWith('.wal')
}

/** Whether an entry of a data or WAL directory is kept when the member's data is deleted. */
export function belongsToEtcd(name: string): boolean {
  return name === etcdFolderName || name === importRecordName || isEtcdWalSegment(name)
}

/** Whether an import may create this entry of a data or WAL directory. */
export function isCreatedByImport(name: string): boolean {
  return name === buildingFolder || isCreatedByRestore(name)
}

/** Explains how to migrate a directory that cannot be imported. The command comes last. */
export function migrationAdvice(configuration: MemberConfiguration, dataDirectory: string): string {
  const { name, engine, walDirectory, initialCluster, initialClusterToken } = configuration
  const target = `${dataDirectory}.metastore`
  const folders = ['--data-dir', target]
  if (walDirectory !== undefined) folders.push('--wal-dir', `${walDirectory}.metastore`)
  const words = [etcdDatabasePath(dataDirectory), ...folders, '--bump-revision', '0']
  words.push('--name', name)
  if (engine !== 'level') words.push('--engine', engine)
  if (configuration.identityGiven || initialCluster.length > 1) {
    const members = initialCluster.flatMap((member) =>
      member.peerUrls.map((url) => `${member.name}=${url}`),
    )
    words.push('--initial-advertise-peer-urls', configuration.initialAdvertisePeerUrls.join())
    words.push('--initial-cluster', members.join(), '--initial-cluster-token', initialClusterToken)
  }
  return (
    "in a cluster, restore every member from a copy of the same member's db file, with all members in --initial-cluster; " +
    `shut etcd down cleanly, and start with ${folders.map(shellWord).join(' ')} after running: ` +
    `metastore snapshot restore ${words.map(shellWord).join(' ')}`
  )
}
