import { randomUUID } from 'node:crypto'
import { dirname } from 'node:path'
import type { FileHandle, FileSystem } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { SnapshotResponse } from '../../wire/index.js'
import { EtcdSnapshot, type SnapshotSummary } from './etcd-snapshot.js'

interface FileEncryption {
  encrypt(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>
  /** Returns a plaintext view of `file`. */
  decrypt(file: FileHandle): Promise<FileHandle>
}

export interface SnapshotFileOptions {
  readonly files: FileSystem
  /** An existing file is replaced. */
  readonly path: string
  /** The file's chunks, followed by its SHA-256. */
  readonly responses: AsyncIterable<SnapshotResponse>
  /** Also applies to the temporary file. */
  readonly encryption?: FileEncryption | undefined
  readonly onProgress?: (writtenBytes: number, totalBytes: number) => void
  /** Runs once the snapshot is verified. If it rejects, the file is discarded. */
  readonly beforeRename?: (snapshot: EtcdSnapshot) => Promise<void>
}

/**
 * Writes a snapshot to a temporary file, verifies it, then renames it into place. Removes the
 * temporary file on failure.
 * @throws MetastoreError `data-corrupt` if verification fails, a system error, or any error from
 * `responses`
 */
export async function writeSnapshotFile(options: SnapshotFileOptions): Promise<SnapshotSummary> {
  const { files, path } = options
  // The random suffix keeps concurrent writers from colliding.
  const part = `${path}.${randomUUID().slice(0, 8)}.part`
  const file = await files.open(part, 'create')
  try {
    const summary = await fill(file, options).finally(() => file.close())
    await files.rename(part, path)
    await files.syncDirectory(dirname(path))
    return summary
  } catch (error) {
    await files.remove(part)
    throw error
  }
}

async function fill(
  file: FileHandle,
  { responses, encryption, onProgress, beforeRename }: SnapshotFileOptions,
): Promise<SnapshotSummary> {
  async function* blobs() {
    let writtenBytes = 0
    for await (const { blob, remainingBytes } of responses) {
      yield blob
      writtenBytes += blob.length
      onProgress?.(writtenBytes, writtenBytes + remainingBytes)
    }
  }
  await writeChunks(file, encryption?.encrypt(blobs()) ?? blobs())
  const snapshot = await openSavedSnapshot((await encryption?.decrypt(file)) ?? file)
  const summary = await snapshot.check()
  await beforeRename?.(snapshot)
  return summary
}

/** Fills an empty file, and syncs it. */
export async function writeChunks(
  file: FileHandle,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  let position = 0
  for await (const chunk of chunks) {
    await file.write(chunk, position)
    position += chunk.length
  }
  await file.sync()
}

/** Opens a snapshot that a server has sent. @throws MetastoreError `data-corrupt` */
export async function openSavedSnapshot(file: FileHandle): Promise<EtcdSnapshot> {
  const snapshot = await EtcdSnapshot.open(file)
  if (snapshot.hasChecksum) return snapshot
  throw new MetastoreError(
    'data-corrupt',
    'snapshot is incomplete: its SHA-256 checksum is missing',
  )
}
