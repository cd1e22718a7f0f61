import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import {
  decryptedView,
  isEncrypted,
  isS3Url,
  keyFileReader,
  openObject,
  openRawTarget,
  splitLocation,
  type Target,
} from '../../../archive/target/index.js'
import {
  type FileHandle,
  type FileSystem,
  systemFileSystem as files,
  readingFile,
} from '../../../base/disk/file-system.js'
import { systemCodeOf } from '../../../base/disk/io-errors.js'
import { configurationError, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { nameFile, withSnapshot } from '../../../extras/backup/restore/restore.js'
import {
  isRecordsFile,
  recordsPathOf,
  type SaveBackupOptions,
  type SavedBackup,
  saveBackup,
} from '../../../topics/backup/index.js'
import { printProblem } from '../../output/printing.js'
import type { ProgressLine } from '../../output/progress-line.js'
import type { CommandProcess } from '../../serve/serve.js'

const chunkBytes = 1024 * 1024
/** A snapshot ends with its SHA-256 or, if it is encrypted, with an authentication tag. */
const checksumBytes = 32

export interface SnapshotReading {
  readonly keyFile: string | undefined
  readonly progress: ProgressLine
  readonly stderr: CommandProcess['stderr']
}

type Files = Pick<FileSystem, 'open'>
type EncryptionCheck = (file: FileHandle, path: string) => Promise<boolean>

/**
 * Passes `work` the files through which to read the snapshot at a path or S3 URL, and its records,
 * as plaintext. It also gets the key file for the backups beside the snapshot, if that is encrypted.
 */
export async function withSnapshotFiles<T>(
  location: string,
  reading: SnapshotReading,
  work: (files: Files, keyFile: string | undefined) => Promise<T>,
): Promise<T> {
  const { progress, keyFile } = reading
  const encrypted = new Map<string, boolean>()
  const needsKey: EncryptionCheck = async (file, path) => {
    const found = encrypted.get(path) ?? (await isEncrypted(file))
    encrypted.set(path, found)
    return found
  }
  const decrypting = decrypter(reading, needsKey)
  if (!isS3Url(location)) {
    // An unreadable file is reported when `work` opens it.
    const usesKey =
      keyFile &&
      (await readingFile(files, location, (file) => needsKey(file, location)).catch(() => true))
    return work(decrypting(files), usesKey ? keyFile : undefined)
  }
  return withObject(location, async (target, name) => {
    const object = await openObject(target, name, {})
    const direct = decrypting({ open: async () => object })
    const savedBy = await withSnapshot(location, async (snapshot) => snapshot.savedBy, direct)
    const recordsName = recordsPathOf(name)
    const hasRecords = (await target.size(recordsName)) !== undefined
    const records = hasRecords ? await openObject(target, recordsName, {}) : undefined
    const open = async (path: string) => {
      if (path === location) {
        // etcd reuses free pages, so reading its rows in order could take a request per page.
        return savedBy === 'etcd' ? download(object, progress).catch(explainStaging) : object
      }
      if (records !== undefined) return records
      throw Object.assign(new Error(`${path} does not exist`), { code: 'ENOENT' })
    }
    return work(decrypting({ open }), encrypted.get(location) ? keyFile : undefined)
  })
}

/** Plaintext is read despite a key, but with a warning, because anyone could have written it. */
function decrypter(
  { keyFile, progress, stderr }: SnapshotReading,
  needsKey: EncryptionCheck,
): (stored: Files) => Files {
  const readKeys = keyFile === undefined ? undefined : keyFileReader(files, keyFile)
  const warned = new Set<string>()
  async function decrypt(file: FileHandle, path: string): Promise<FileHandle> {
    if (await needsKey(file, path).catch(nameFile(path))) {
      return decryptedView(file, await readKeys?.(), path)
    }
    if (keyFile !== undefined && !warned.has(path)) {
      warned.add(path)
      progress.clear()
      printProblem(stderr, `${path} is not encrypted; reading it without the backup key`)
    }
    return file
  }
  return (stored) => ({
    async open(path) {
      const file = await stored.open(path, 'read')
      return decrypt(file, path).catch(async (error: unknown) => {
        await file.close()
        throw error
      })
    },
  })
}

/** An encrypted `<snapshot>.records` is known by its name, because its key may be another one. */
export async function isRecords(file: FileHandle): Promise<boolean> {
  return (await isRecordsFile(file)) || isEncrypted(file)
}

/** Whether there is a file at a path, or an object at an S3 URL. */
export function existsAt(location: string): Promise<boolean> {
  if (!isS3Url(location)) return files.exists(location)
  return withObject(location, async (target, name) => (await target.size(name)) !== undefined)
}

/** The file disappears with the process, however that exits. */
async function createUnnamedFile(): Promise<FileHandle> {
  const folder = await mkdtemp(join(tmpdir(), 'metastore-'))
  return files.open(join(folder, 'download'), 'create').finally(() => files.remove(folder))
}

async function download(object: FileHandle, progress: ProgressLine): Promise<FileHandle> {
  const size = await object.size()
  const file = await createUnnamedFile()
  try {
    for (let at = 0; at < size; at += chunkBytes) {
      progress.showBar('downloading', at, size)
      await file.write(await object.read(chunkBytes, at), at)
    }
    return file
  } catch (error) {
    await file.close()
    throw error
  }
}

/**
 * Like {@link saveBackup}, for an S3 URL. The backup is verified in a temporary folder, so nothing
 * in the bucket changes unless it is complete.
 */
export function saveBackupTo(
  url: string,
  options: Omit<SaveBackupOptions, 'files' | 'path'>,
  progress: ProgressLine,
  signal: AbortSignal,
): Promise<SavedBackup> {
  return withObject(url, async (target, name) => {
    const recordsName = recordsPathOf(name)
    // Also fails early if the bucket is unreachable.
    const hadRecords =
      (await target.size(recordsName, { signal })) !== undefined &&
      (await isRecords(await openObject(target, recordsName, { signal })))
    const folder = await mkdtemp(join(tmpdir(), 'metastore-')).catch(explainStaging)
    try {
      const path = join(folder, 'snapshot.db')
      const saved = await saveBackup({ ...options, files, path }).catch(explainStaging)
      const upload = { target, progress, signal }
      if (saved.records === undefined) {
        await uploadFile(upload, name, path)
        if (hadRecords) await target.delete(recordsName, { signal })
        return { ...saved, removedRecords: hadRecords }
      }
      await uploadBoth(upload, name, path, hadRecords)
      return { ...saved, records: { ...saved.records, path: recordsPathOf(url) } }
    } finally {
      await files.remove(folder)
    }
  })
}

interface Upload {
  readonly target: Target
  readonly progress: ProgressLine
  readonly signal?: AbortSignal
}

/**
 * The snapshot is stored last, so it never appears without its records. Two objects cannot be
 * replaced atomically: if the old snapshot is still there after a failure, it gets its records back.
 */
async function uploadBoth(
  upload: Upload,
  name: string,
  path: string,
  hadRecords: boolean,
): Promise<void> {
  const { target, progress, signal } = upload
  const recordsName = recordsPathOf(name)
  const oldRecords = `${path}.old`
  if (hadRecords) {
    progress.show('downloading the records that will be replaced')
    const local = await openRawTarget(dirname(path))
    await local.put(basename(oldRecords), target.stream(recordsName, { signal }))
  }
  await uploadFile(upload, recordsName, recordsPathOf(path))
  try {
    await uploadFile(upload, name, path)
  } catch (error) {
    try {
      const stored =
        (await target.size(name)) === undefined ? undefined : await openObject(target, name, {})
      // A request that failed may have taken effect.
      if (stored && (await checksumOf(stored)).equals(await readingFile(files, path, checksumOf)))
        return
      if (hadRecords) await uploadFile({ target, progress }, recordsName, oldRecords)
      else await target.delete(recordsName)
    } catch {
      const warning = `${target.locate(recordsName)} may not match the snapshot beside it; save again`
      throw new MetastoreError('backup-failed', `${messageOf(error)}; ${warning}`, { cause: error })
    }
    throw error
  }
}

async function checksumOf(file: FileHandle): Promise<Buffer> {
  return file.read(checksumBytes, Math.max((await file.size()) - checksumBytes, 0))
}

function uploadFile(
  { target, progress, signal }: Upload,
  name: string,
  path: string,
): Promise<void> {
  return readingFile(files, path, async (file) => {
    const size = await file.size()
    async function* chunks() {
      for (let at = 0; at < size; at += chunkBytes) {
        progress.showBar('uploading', at, size)
        yield await file.read(chunkBytes, at)
      }
    }
    await target.put(name, chunks(), { signal })
  })
}

async function withObject<T>(
  url: string,
  work: (target: Target, name: string) => Promise<T>,
): Promise<T> {
  const { folder, name } = splitLocation(url)
  const target = await openRawTarget(folder)
  return work(target, name).finally(() => target.close())
}

function explainStaging(error: unknown): never {
  if (error instanceof MetastoreError || systemCodeOf(error) === undefined) throw error
  const advice = 'set TMPDIR to a writable folder with room for the backup'
  throw configurationError(`cannot use ${tmpdir()}: ${messageOf(error)}; ${advice}`, error)
}
