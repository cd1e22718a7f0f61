import { expect, test } from 'vitest'
import { calledNames, readSources, type SourceFile } from './source-tree.js'

/**
 * Nothing automatic deletes a member's or a partition's data: it is moved aside (see
 * src/base/disk/set-aside.ts). This lists every call that can delete, truncate or replace a file, by
 * source file, with the reason why it cannot destroy the last copy.
 */
const permitted: Record<string, readonly [calls: string, reason: string]> = {
  'archive/replay/workspace.ts': ['1 remove', 'its own temporary folder'],
  'archive/target/directory-target.ts': ['2 remove, 1 rename', 'primitives of a backup target'],
  'base/disk/disk-reserve.ts': ['1 remove', 'the file only holds space'],
  'base/disk/file-system.ts': [
    '2 remove, 2 rename, 1 truncate',
    'primitives, whose callers are listed',
  ],
  'base/disk/platform-files.ts': ['1 rename, 1 rm', 'primitives, whose callers are listed'],
  'base/disk/publish-file.ts': [
    '1 rename, 1 rm',
    'replaces the output or cache file that a user named',
  ],
  'base/disk/set-aside.ts': [
    '2 remove, 2 rename',
    'fills a new copy; deletes its marker, and copies of repairs that are neither oldest nor newest',
  ],
  'cli/commands/setup/new-files.ts': [
    '2 remove, 1 rename',
    'only what the command has just written',
  ],
  'cli/commands/setup/rotate-command.ts': ['1 remove', 'new CA keys, once they are in place'],
  'cli/commands/transfer/reload-marker.ts': ['1 rm', 'Its own empty marker, after the reload'],
  'cli/compile-cache.ts': ['1 rmSync', "Node's compiled code and our markers, in a private cache"],
  'cli/serve/rotating-log.ts': ['1 renameSync', 'log rotation'],
  'consensus/driver/snapshots/snapshot-store.ts': [
    '5 remove, 1 rename',
    'temporary files, and snapshots that a newer durable one supersedes',
  ],
  'consensus/wal/newest-segment.ts': ['1 rename', 'an empty marker'],
  'consensus/wal/segment-writer.ts': [
    '1 remove',
    'compaction of entries that a durable state covers',
  ],
  'consensus/wal/segment.ts': ['2 remove, 1 rename', 'a preallocated segment without entries'],
  'consensus/wal/shared-log.ts': ['1 remove', 'replays a removal in memory'],
  'member/data-directory/recovery-record.ts': [
    '1 remove, 1 replaceFile',
    'The recovery record holds no data.',
  ],
  'member/data-directory/swap.ts': [
    '1 moveEntries, 2 remove',
    'a staged restore that has never served, and a folder whose data has moved out',
  ],
  'extras/recovery/recover/scratch.ts': [
    '2 remove',
    'the temporary files of a replay, and empty folders',
  ],
  'extras/backup/restore/restore.ts': [
    '1 remove, 1 rename',
    'an empty folder of an unfinished install',
  ],
  'member/admission/identities-file.ts': [
    '1 replaceFile',
    'a record that drops only what the log holds',
  ],
  'extras/backup/archive-memory.ts': [
    '2 remove, 1 replaceFile',
    'its own records, which hold no data',
  ],
  'extras/backup/backup-urls.ts': ['1 replaceFile', 'its own record, which holds no data'],
  'member/data-directory/data-copies.ts': [
    '2 moveEntries, 4 remove',
    'fills a new copy; deletes reserves, markers, and copies of repairs that are neither oldest nor newest',
  ],
  'member/data-directory/locked-directories.ts': [
    '1 remove, 1 rename',
    "a finished install's temporary files, and the record of a new directory",
  ],
  'member/data-directory/markers.ts': ['1 remove', 'an empty marker'],
  'member/data-directory/min-version.ts': ['1 replaceFile', 'a version marker'],
  'member/data-directory/install.ts': ['4 remove', 'only what an unfinished install created'],
  'member/migrations/index.ts': [
    '5 remove, 1 rename',
    'staging files and caches; old files are replaced by verified, synced conversions',
  ],
  'archive/writer/backup-files.ts': ['1 remove, 1 rename, 1 truncate', 'passes calls on'],
  'cli/commands/backup/snapshot-objects.ts': ['2 remove', 'its own temporary folders'],
  'cli/commands/backup/open-archive.ts': ['1 rm, 1 rmSync', 'its own temporary folder'],
  'system/logs/audit-file.ts': ['1 rename', 'log rotation'],
  'system/directory-lock.ts': ['1 rm, 1 rmdir, 2 unlink', 'the lock folder holds no data'],
  'member/data-directory/etcd-guard.ts': ['1 replaceFile', 'a fixed text that is never read'],
  'member/data-directory/import-record.ts': ['1 replaceFile', 'the import record'],
  'system/logs/log-backups.ts': ['4 rm', 'log retention and compression'],
  'net/rpc/listeners.ts': ['1 unlink', 'a socket that nobody listens on'],
  'net/tls/own-certificate.ts': ['1 remove, 1 rename', 'a self-signed certificate'],
  'store/backup/snapshot-file.ts': [
    '1 remove, 1 rename',
    'a temporary file, which becomes the backup that was asked for',
  ],
  'store/engine/level/level-folders.ts': [
    '5 remove, 1 rename',
    'databases that were never activated, or that a durable successor replaced',
  ],
  'store/engine/level/unfinished-database.ts': [
    '2 remove',
    'a database without tables or log records',
  ],
  'store/mvcc/saved-index.ts': ['1 remove', 'the index is rebuilt from the rows'],
  'topics/backup/records-file.ts': ['1 truncate', 'a temporary file'],
  'topics/backup/save-backup.ts': [
    '2 remove, 1 rename, 1 truncate',
    'a temporary file, and the records of a backup that the user overwrites',
  ],
  'topics/partitions/recovery/inventory.ts': ['1 replaceFile', 'the inventory holds no records'],
  'topics/partitions/recovery/kept-copies.ts': [
    '2 remove, 1 rename, 1 replaceFile',
    'fills a new copy; deletes a log that it has copied, and the copies of a deleted topic',
  ],
  'topics/partitions/partition-groups.ts': [
    '3 remove',
    'passes a removal on to the storage; sets a replica aside for a better copy; a partial copy',
  ],
  'topics/partitions/records/clock-steps-file.ts': [
    '1 replaceFile',
    'its own record, which holds no data',
  ],
  'topics/partitions/records/record-files.ts': [
    '2 remove, 1 truncate',
    'retention, and bytes after the checkpoint, which the log or the leader still has',
  ],
  'topics/partitions/recovery/record-repair.ts': [
    '1 truncate',
    "stray bytes after a file's last batch",
  ],
  'topics/partitions/recovery/set-aside.ts': [
    '1 remove, 1 rename, 1 replaceFile',
    'sets files aside; deletes a partial rebuild only while intact sources respond',
  ],
  'topics/partitions/storage.ts': [
    '4 remove',
    'a deleted topic, a completed move, or a replica whose data was set aside',
  ],
}

const destructive = /^(remove|rm|rmdir|unlink|f?truncate|rename|replaceFile|moveEntries)(Sync)?$/

function destructiveCalls(source: SourceFile): string {
  if (!/node:fs|file-system\.js|platform-files\.js|[fF]ileSystem\b/.test(source.text)) return ''
  if (!/remove|\brm|unlink|truncate|rename|replaceFile|moveEntries/.test(source.text)) return ''
  const names = calledNames(source).filter((name) => destructive.test(name))
  const counted = [...new Set(names)].sort().map((name) => {
    return `${names.filter((each) => each === name).length} ${name}`
  })
  return counted.join(', ')
}

test('every call that can destroy a file is listed with its reason', () => {
  const found = readSources('src')
    .map((source) => [source.path.replace(/^src\//, ''), destructiveCalls(source)])
    .filter(([, calls]) => calls !== '')
  const listed = Object.entries(permitted).map(([path, [calls]]) => [path, calls])
  expect(Object.fromEntries(found)).toEqual(Object.fromEntries(listed))
})
