export {
  ArchiveWriter,
  type ArchiveWriterOptions,
  NotWriterError,
  type Role,
} from './archive-writer.js'
export { findOwnTimelines } from './starting-point.js'
