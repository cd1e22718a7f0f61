import type { FileSystem } from '../../base/disk/file-system.js'
import type { Logger } from '../../base/logging/logger.js'

/** State shared by all migration steps. */
export interface MigrationContext {
  readonly fileSystem: FileSystem
  /** Holds converted files. Must be on the same file system as the files they replace. */
  readonly stagingFolder: string
  readonly logger: Logger
  /** Reports bytes of old data read. Throws if startup was aborted. */
  readonly advance: (bytes: number) => void
}

/** A synced, converted file and the file it will replace. */
export interface StagedFile {
  readonly staged: string
  readonly target: string
}
