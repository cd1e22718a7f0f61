import { rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Catalogue, type Point, readCatalogue } from '../../../archive/format/index.js'
import { isS3Url, openTarget, type Target } from '../../../archive/target/index.js'
import { systemFileSystem } from '../../../base/disk/file-system.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { PointInTime } from '../../../base/time/point-in-time.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal } from '../shared/client-flags.js'
import { type KeyFlags, keyFileOf } from './key-file.js'

export interface OpenArchive {
  readonly target: Target
  readonly catalogue: Catalogue
  /** Aborts when the process is told to stop. */
  readonly signal: AbortSignal
  /** Cleared at the end. */
  readonly progress: ProgressLine
}

/** @throws MetastoreError `backup-not-found` if the location has no backups, or an error of the target */
export async function withArchive<T>(
  location: string,
  flags: KeyFlags,
  process: CommandProcess,
  work: (archive: OpenArchive) => Promise<T>,
): Promise<T> {
  const target = await openTarget(location, { keyFile: keyFileOf(flags, process) })
  const signal = stopSignal(process, ['SIGHUP', 'SIGQUIT'])
  const progress = new ProgressLine(process.stderr)
  const run = async () => {
    progress.show('listing backups')
    const catalogue = await readCatalogue(target, signal)
    progress.clear()
    const { timelines, snapshots, problems } = catalogue
    if (timelines.length + snapshots.length + problems.length === 0) {
      const message = `no backups in ${target.locate()}: ${await whyEmpty(location)}`
      throw new MetastoreError('backup-not-found', message)
    }
    return work({ target, catalogue, signal, progress })
  }
  try {
    return await new ProcessRef().during(run())
  } finally {
    progress.clear()
    target.close()
  }
}

async function whyEmpty(location: string): Promise<string> {
  if (isS3Url(location) || (await systemFileSystem.exists(location))) {
    return 'pass the location that the members have as --backup-directory'
  }
  return 'no such directory'
}

/** Provides a directory that only this user can read, because a replay holds every key. */
export async function withTemporaryDirectory<T>(
  process: CommandProcess,
  work: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'metastore-'))
  const options = { recursive: true, force: true, maxRetries: 3 }
  // A closed pipe makes the process exit at once.
  process.on('exit', () => rmSync(directory, options))
  try {
    return await work(directory)
  } finally {
    await rm(directory, options)
  }
}

export function archivePointOf(point: PointInTime | undefined): Point {
  if (point === undefined) return { kind: 'latest' }
  return 'revision' in point ? { kind: 'revision', ...point } : { kind: 'time', ...point }
}
