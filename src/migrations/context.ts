import type { FileSystem } from '../base/file-system.js'
import type { Logger } from '../base/logger.js'

/** State shared by all migration steps. */
export interface MigrationContext {
  readonly fileSystem: FileSystem
  /** For converted files, on the same file system as the files that they replace. */
  readonly stagingFolder: string
  readonly logger: Logger
  /** Counts bytes of old data that were read. Throws if the start was aborted. */
  readonly advance: (bytes: number) => void
}

/** A durable converted file, and the file that it is to replace. */
export interface StagedFile {
  readonly staged: string
  readonly target: string
}
