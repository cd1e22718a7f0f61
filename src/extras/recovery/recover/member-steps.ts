// What a running member needs of a recovery. It is loaded on demand, because it includes the restore.

export { reportStrandedWrites } from './last-report.js'
export { readSavedCopies, readSavedEnds, readSetAsideDisks } from './partition-sources.js'
export { resumeRecovery } from './resume.js'
