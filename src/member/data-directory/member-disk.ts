import type { FileSystem } from '../../base/disk/file-system.js'
import type { MemberOffset } from '../../base/time/member-offset.js'
import type { NodeStorage } from '../../consensus/driver/index.js'
import type { ReplaceableEngine } from '../../store/engine/index.js'
import type { BackupDatabase } from '../../topics/controller/index.js'

/** The disk of a member's environment. */
export interface MemberDisk {
  readonly fileSystem: FileSystem
  /** Holds the log and snapshots instead of the data directory. */
  readonly logStorage?: NodeStorage | undefined
  /** Rejects with a system error if files cannot be created in the directory. */
  checkWritable(directory: string): Promise<void>
  /** Reads a key file that the configuration names, which may be a pipe. */
  readKeyFile(path: string): Promise<Buffer>
  /** Returns undefined if the directory is already locked. */
  lock(directory: string): Promise<DiskLock | undefined>
  /** Locks an existing file, where the platform can. Returns undefined if it is already locked. */
  lockFile(path: string): Promise<Pick<DiskLock, 'close'> | undefined>
  /** A file's modification time, in whole milliseconds since the Unix epoch. */
  modifiedMs(path: string): Promise<number>
  setModifiedMs(path: string, dateMs: number): Promise<void>
  /** Opens the persistent engine. The memory engine does not use the disk. */
  openEngine(options: EngineOptions): Promise<ReplaceableEngine>
  openTopicsBackup(folder: string): Promise<BackupDatabase>
}

/** An exclusive lock on a directory, which a crash releases. */
export interface DiskLock {
  /** Whether the lock is lost when the process closes any descriptor of the lock file. */
  readonly isFragile: boolean
  /** Also locks a file, if it exists. Returns false if it is already locked. */
  extendTo(path: string): Promise<boolean>
  /** Idempotent. */
  close(): Promise<void>
}

export interface EngineOptions {
  readonly folder: string
  readonly writeBufferSizeBytes?: number
  readonly offset?: MemberOffset
  /** The size of unwritten rows at which the engine is congested. */
  readonly maxOverlayBytes?: number
  readonly onBatchWritten?: (durationMs: number) => void
  /** How much data to verify before opening. The rest is verified in the background. */
  readonly verifiedAtOpenBytes?: number
}
