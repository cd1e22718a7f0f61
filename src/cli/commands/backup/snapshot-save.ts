import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import {
  type BackupKeys,
  encrypt,
  isS3Url,
  openDecrypted,
  openTarget,
  readBackupKeys,
  splitLocation,
} from '../../../archive/target/index.js'
import { type FileSystem, systemFileSystem } from '../../../base/disk/file-system.js'
import { memberFileSystem } from '../../../base/disk/inherit-owner.js'
import { quote } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { connectStore, readSnapshot } from '../../../client/index.js'
import {
  type ExportRecords,
  recordsPathOf,
  type SaveBackupOptions,
  type SavedBackup,
  saveBackup,
} from '../../../topics/backup/index.js'
import { TopicsService } from '../../../wire/generated/services.js'
import { type Preview, printPreview } from '../../output/dry-run.js'
import { counted, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import { booleanOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, stopSignal } from '../shared/client-flags.js'
import { keyFileOf } from './key-file.js'
import { existsAt, isRecords, saveBackupTo } from './snapshot-objects.js'

/** For one page of records. Outlasts the server's wait for a partition leader. */
const timeoutMs = 30_000

const staleWarning =
  'no endpoint passed a linearizable read, so the snapshot may miss acknowledged writes'

/** Entries that identify an archive, a data directory or the folder around one. */
const memberEntries = ['owners', 'continuous', 'member.json', 'data/member.json', 'metastore.yaml']

/** The key that encrypts a snapshot, as `--json` prints it. */
type UsedKey = Readonly<Record<'keyId' | 'keyFile', string | undefined>>

/**
 * Runs `metastore snapshot save`.
 * @throws MetastoreError with a user-facing message
 */
export async function saveSnapshot(
  command: Subcommand<'snapshot save'>,
  process: CommandProcess,
): Promise<void> {
  const [path = ''] = command.operands
  const flags = new ClientFlags(command.flags, process.env)
  const progress = new ProgressLine(process.stderr)
  const endpoints = flags.endpoints()
  const options = flags.connectOptions()
  const keyFile = keyFileOf(command.flags, process)
  requireFolder(path)
  const keys = await keysForFolder(path, keyFile)
  const key = keys && { keyId: keys.ids[0], keyFile }
  const includesRecords = booleanOf('include-records', command.flags['include-records']) ?? true
  if (command.flags['dry-run']) return printPreview(await previewSave(path, key), command, process)
  const signal = stopSignal(process)
  const store = includesRecords ? connectStore(endpoints, { timeoutMs, ...options }) : undefined
  let records = 0
  const exportRecords: ExportRecords | undefined =
    store &&
    (async (request) => {
      const callOptions = { signal, repeatable: true }
      const page = await store.call(TopicsService.exportRecords, request, callOptions)
      records += page.nextOffset - page.offset
      progress.show(`saving: ${counted(records, 'record')}`)
      return page
    })
  let isStale = false
  const onStale = () => {
    isStale = true
    printProblem(process.stderr, staleWarning)
  }
  let recordsError: unknown
  const stale = command.flags['allow-stale'] && { onStale }
  const source: Omit<SaveBackupOptions, 'files' | 'path'> = {
    responses: readSnapshot(endpoints, { ...options, ...stale }, signal),
    onProgress: (writtenBytes: number, totalBytes: number) =>
      progress.showBytes(writtenBytes, totalBytes),
    exportRecords,
    beforeKeysOnly: async (error) => {
      signal.throwIfAborted()
      await protectRecords(path, error)
      recordsError = error
    },
    isRecords,
    encryption: keys && {
      encrypt: (chunks) => encrypt(keys, chunks),
      decrypt: (file) => openDecrypted(file, keys, path),
    },
  }
  // Client sockets do not keep the process alive.
  const saving = new ProcessRef().during(
    isS3Url(path)
      ? saveBackupTo(path, source, progress, signal)
      : saveBackup({ ...source, files: fileSystemFor(path), path }),
  )
  const saved = await saving.finally(() => {
    progress.clear()
    store?.close()
  })
  printResult(saved, path, key, process, command.flags.json)
  printWarnings(saved, path, process)
  if (recordsError === undefined) return
  // etcd 3.4 keeps the mark of the snapshot that it was restored from, so it looks like a proxy.
  const hint = hasCode(recordsError, 'unimplemented')
    ? '; save from a member instead of a proxy, or from etcd with --include-records=false'
    : ''
  const problem = `${messageOf(recordsError)}; ${path} has the keys, but no topic records${hint}`
  // --allow-stale asks for whatever a member without a quorum can give.
  if (!isStale) throw new MetastoreError('backup-failed', problem, { cause: recordsError })
  printProblem(process.stderr, problem)
}

/** It is not created, because a missing directory may be a disk that is not mounted. */
function requireFolder(path: string): void {
  const folder = dirname(path)
  if (isS3Url(path) || existsSync(`${folder}/`)) return
  const message = `cannot save the snapshot: there is no directory ${quote(folder)}; create or mount it`
  throw new MetastoreError('backup-failed', message)
}

/** A snapshot that lacks its records must not replace one that has them. */
async function protectRecords(path: string, cause: unknown): Promise<void> {
  const recordsPath = recordsPathOf(path)
  if (!(await existsAt(recordsPath))) return
  const reason = cause === undefined ? '' : `${messageOf(cause)}; `
  const message = `${reason}nothing was saved, because the records in ${recordsPath} would be lost; to save only the keys, use another file name`
  throw new MetastoreError('backup-failed', message, { cause })
}

/** An archive is encrypted as a whole or not at all, so a snapshot that is saved into one gets its key. */
async function keysForFolder(
  path: string,
  keyFile: string | undefined,
): Promise<BackupKeys | undefined> {
  const keys = keyFile === undefined ? undefined : await readBackupKeys(systemFileSystem, keyFile)
  const { folder } = splitLocation(path)
  const target = await openTarget(isS3Url(path) ? folder : resolve(folder), { keyFile })
  try {
    await target.list('')
    return await target.encryption?.keysToWrite()
  } catch (cause) {
    // Saving needs no permission to list, and has its own errors for an unusable folder.
    if (hasCode(cause, 'backup-denied', 'backup-failed')) return keys
    if (!hasCode(cause, 'backup-key')) throw cause
    const message = `cannot save the snapshot in this folder: ${messageOf(cause)}`
    throw new MetastoreError('backup-key', message, { cause })
  } finally {
    target.close()
  }
}

/** A snapshot holds every secret, so root keeps one that it saves in any other folder. */
function fileSystemFor(path: string): FileSystem {
  const isMembers = memberEntries.some((name) => existsSync(join(dirname(path), name)))
  return isMembers ? memberFileSystem : systemFileSystem
}

async function previewSave(path: string, key: UsedKey | undefined): Promise<Preview> {
  const replaced: string[] = []
  for (const each of [path, recordsPathOf(path)]) if (await existsAt(each)) replaced.push(each)
  const loss = replaced.length > 0 ? `, in place of ${replaced.join(' and ')}` : ''
  return {
    action: `save ${key ? 'an encrypted' : 'a'} snapshot to ${path}${loss}`,
    fields: { path, replaced, ...key },
  }
}

function printResult(
  saved: SavedBackup,
  path: string,
  key: UsedKey | undefined,
  { stdout }: CommandProcess,
  isJson: boolean,
): void {
  const { revision, changes, leases, topics, records } = saved
  if (isJson) {
    const recordsFields = { records: records?.records, recordsPath: records?.path }
    printLine(
      stdout,
      JSON.stringify({ path, revision, changes, leases, topics, ...recordsFields, ...key }),
    )
    return
  }
  printLine(
    stdout,
    `saved revision ${revision} with ${counted(changes, 'change')} and ${counted(leases, 'lease')} to ${path}`,
  )
  if (records !== undefined) {
    printLine(
      stdout,
      `saved ${counted(records.records, 'record')} in ${counted(topics, 'topic')} to ${records.path}`,
    )
  }
  if (key) printLine(stdout, `encrypted with key ${key.keyId} from ${key.keyFile}`)
}

function printWarnings(saved: SavedBackup, path: string, { stderr }: CommandProcess): void {
  for (const name of saved.deletedTopics) {
    printProblem(
      stderr,
      `topic ${name} was deleted during the save, so records are missing from it`,
    )
  }
  if (saved.removedRecords) {
    printProblem(stderr, `removed ${recordsPathOf(path)}, which belonged to the replaced snapshot`)
  }
}
