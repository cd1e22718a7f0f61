export {
  ArchiveWriter,
  type ArchiveWriterOptions,
  NotWriterError,
  type Role,
} from './archive-writer.js'
