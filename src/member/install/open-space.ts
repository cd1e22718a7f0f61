import { DiskGuard, type SpaceGuard, unguarded } from '../../base/disk/disk-guard.js'
import { spaceHint as hint } from '../report/cluster-log.js'
import type { Startup } from '../startup.js'

const mebibyte = 1024 * 1024

/** A member's disks. Both guards are the same unless `--wal-dir` is set. */
export interface MemberSpace {
  /** The logs, snapshots and records. */
  readonly log: SpaceGuard
  /** The storage engine. */
  readonly data: SpaceGuard
  /** Each disk once, the data directory's first. Empty without a data directory. */
  readonly disks: readonly DiskGuard[]
  /** Smaller than the defaults on a small disk, where those alone would fill it. */
  readonly snapshotThresholdBytes: number
  readonly writeBufferSizeBytes: number
  /** See {@link DiskGuard.start}. */
  start(storedBytes: () => number): void
  close(): Promise<void>
}

/** Call before anything is written, because this frees the space that recovery needs. */
export async function openSpace(startup: Startup): Promise<MemberSpace> {
  const { dataDirectory, walDirectory } = startup.configuration
  const isOnDisk = dataDirectory !== undefined && startup.environment.disk.logStorage === undefined
  const data = isOnDisk ? await openGuard(startup, dataDirectory) : undefined
  const log = isOnDisk && walDirectory !== undefined ? await openGuard(startup, walDirectory) : data
  const disks = [...new Set([data, log])].filter((guard) => guard !== undefined)
  return {
    log: log ?? unguarded,
    data: data ?? unguarded,
    disks,
    snapshotThresholdBytes: shareOf(log, 64 * mebibyte),
    writeBufferSizeBytes: shareOf(data, 16 * mebibyte),
    start(storedBytes) {
      for (const guard of disks) guard.start(storedBytes)
    },
    async close() {
      for (const guard of disks) await guard.close()
    },
  }
}

function shareOf(guard: DiskGuard | undefined, maxBytes: number): number {
  return Math.min(maxBytes, Math.ceil((guard?.totalBytes ?? Number.POSITIVE_INFINITY) / 32))
}

function openGuard({ environment }: Startup, directory: string): Promise<DiskGuard> {
  const { clock, disk, logger } = environment
  return DiskGuard.open({
    fileSystem: disk.fileSystem,
    directory,
    clock,
    onChange: (rejected) => {
      if (rejected === 'nothing') logger.info('disk has space again; writes resume', { directory })
      else logger.warn('disk is almost full; rejecting new data', { directory, rejected, hint })
    },
  })
}
