export { ArchiveWriter, type ArchiveWriterOptions, type Role } from './archive-writer.js'
