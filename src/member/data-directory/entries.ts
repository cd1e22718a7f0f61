import { repairMarkerName, setAsideFolderName } from '../../base/disk/set-aside.js'
import { oldRetiringName } from '../migrations/unfinished-installs.js'

/** Identifies the member that owns a directory. Without it, the directory has no data. */
export const recordFileName = 'member.json'
/** The record has this name until its install is complete. */
export const stagedRecordName = `${recordFileName}.new`
/** Exists while an install loads data, and holds its temporary files. */
export const loadingFolder = 'restoring'
export const scratchFolder = 'scratch'
/** Holds a restore of `metastore recover` until it is complete. */
export const stagedFolderName = 'staged'
export const lockFolderName = 'lock'
/** Holds self-signed certificates. */
export const tlsFolderName = 'tls'
/** Marks a directory that metastore shares with the etcd files that it was imported from. */
export const importRecordName = 'etcd-import.json'
/** What `metastore recover` has prepared. */
export const recoveryRecordName = 'recovery.json'
export const etcdFolderName = 'member'
/** etcd 3.4 to 3.7 take this entry for a v2 proxy's folder, and exit if it is a file. */
export const etcdGuardName = 'proxy'
/** Omits `removed-ID` and `superseded-ID`, which are set aside with the data that they describe. */
const markerPattern = /^(added-later|data-lost|joining|outvoted|forced|overruled)-[0-9a-f]+$/

const entries = {
  /** Not the member's data: allowed in an empty directory, and never set aside. */
  neutral: [
    lockFolderName,
    tlsFolderName,
    setAsideFolderName,
    repairMarkerName,
    stagedFolderName,
    'lost+found',
    recoveryRecordName,
    `${recoveryRecordName}.new`,
    markerPattern,
  ],
  /** Shows that an install has begun. */
  staging: [stagedRecordName, loadingFolder],
  /** Shows that the data is being set aside. */
  retiring: [/^setting-aside-\d+$/, oldRetiringName],
  /** All that an install may create, and so all that is removed after an unfinished one. */
  installed: [
    recordFileName,
    /^(log|snapshots|level|partitions)$/,
    /^(identities\.json|partitions\.inventory)(\.new)?$/,
    /^index-\d+$/,
    /^newest-segment-\w+$/,
  ],
  /** Shows that a member has run here. */
  started: ['min-version', 'topics-backup'],
  /** Likewise, but only holds space. */
  reserve: [/^reserve-(start|writes)$/],
  /** Never set aside. */
  etcd: [etcdFolderName, etcdGuardName, importRecordName, /\.wal$/],
} as const

/** Returns a test for the entries of a data or WAL directory that have one of these kinds. */
export function isEntry(...kinds: (keyof typeof entries)[]): (name: string) => boolean {
  const patterns = kinds.flatMap((kind) => [...entries[kind]])
  return (name) =>
    patterns.some((pattern) =>
      typeof pattern === 'string' ? pattern === name : pattern.test(name),
    )
}
