import { join } from 'node:path'
import { type FileHandle, type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { currentFormat, type FormatKind, newerFormatProblem } from '../../base/formats.js'
import { isOlder, metastoreVersion } from '../../base/version.js'
import {
  peekSegmentFormat,
  peekSnapshotFormat,
  segmentNamePattern,
  snapshotChunksFromEnd,
  snapshotNamePattern,
} from '../../consensus/driver/index.js'
import { peekRows } from '../../store/engine/index.js'
import {
  type StoredVersions,
  snapshotVersions,
  storedVersions,
  versionRows,
} from '../../store/mvcc/index.js'
import { type DirectoryLocation, type Part, partsOf, withReason } from './location.js'
import { readMinVersion } from './min-version.js'

/**
 * Rejects a data or WAL directory written by a newer release. Read-only and takes no lock. Older
 * formats pass, as do corrupt or unreadable files, which are reported when they are opened.
 * @throws MetastoreError `program-too-old` if the required release is known,
 * `data-directory-unusable` if only the format number is, or if `min-version` is unreadable
 */
export async function checkVersions(location: DirectoryLocation): Promise<void> {
  const { disk, version = metastoreVersion } = location
  for (const part of partsOf(location)) {
    await withReason(part, async () => {
      const check = new VersionCheck(disk.fileSystem, part, version)
      check.release(await readMinVersion(disk.fileSystem, part.path))
      await check.level()
      await check.snapshots()
      await check.segments('log')
      await check.segments(join('partitions', 'log'))
    })
  }
}

class VersionCheck {
  readonly #files: FileSystem
  readonly #path: string
  readonly #place: string
  readonly #version: string

  constructor(files: FileSystem, { path, role }: Part, version: string) {
    this.#version = version
    this.#files = files
    this.#path = path
    this.#place = `${role} ${path}`
  }

  release(required: string | undefined): void {
    if (required === undefined || !isOlder(this.#version, required)) return
    const problem = `needs metastore ${excerpt(required)} or later, and this is ${this.#version}`
    throw new MetastoreError('program-too-old', `${this.#place}: ${problem}`)
  }

  async level(): Promise<void> {
    const { rows, engineFormat } = await peekRows(
      this.#files,
      join(this.#path, 'level'),
      versionRows,
    )
    this.#state('level', storedVersions(rows))
    this.#format('level', 'levelEngine', engineFormat)
  }

  async snapshots(): Promise<void> {
    const names = await this.#list('snapshots', snapshotNamePattern)
    for (const name of names) {
      this.#format(name, 'snapshot', await this.#peek(name, peekSnapshotFormat))
    }
    const newest = names.at(-1)
    if (newest === undefined) return
    const state = await this.#peek(newest, (file) => snapshotVersions(snapshotChunksFromEnd(file)))
    if (state !== undefined) this.#state(newest, state)
  }

  async segments(folder: string): Promise<void> {
    for (const name of await this.#list(folder, segmentNamePattern)) {
      this.#format(name, 'wal', await this.#peek(name, peekSegmentFormat))
    }
  }

  #state(name: string, versions: StoredVersions): void {
    this.release(versions.requiredVersion)
    this.#format(name, 'rows', versions.rowFormat)
    this.#format(name, 'snapshotMetadata', versions.snapshotMetadataFormat)
  }

  #format(name: string, kind: FormatKind, found: number | undefined): void {
    if (found !== undefined && found > currentFormat(kind)) {
      const message = `${this.#place}: ${newerFormatProblem(name, kind, found)}`
      throw new MetastoreError('data-directory-unusable', message)
    }
  }

  /** Returns paths relative to the directory. */
  async #list(folder: string, pattern: RegExp): Promise<string[]> {
    const names = await this.#files.list(join(this.#path, folder)).catch(() => [])
    return names.filter((name) => pattern.test(name)).map((name) => join(folder, name))
  }

  #peek<T>(name: string, read: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
    return readingFile(this.#files, join(this.#path, name), read).catch(() => undefined)
  }
}
