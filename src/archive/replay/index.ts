export { type AgreedPoint, agreeOnPoint, type Choice } from './agreement.js'
export { download } from './download.js'
export { type Replayed, type ReplayOptions, replayArchive, replayPlan } from './replay.js'
export { type Workspace, withTemporaryWorkspace, withWorkspace } from './workspace.js'
