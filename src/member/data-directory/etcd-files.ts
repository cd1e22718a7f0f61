import { join } from 'node:path'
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

/** Members that are restored one by one from their own files would not have the same data. */
export const migrationAdvice =
  "to migrate it, shut down etcd on all members, and start each with etcd's flags and --migrate-from-etcd"
