// The part of ../index.ts that uses nothing from Node, which the web UI imports.

export { type ChangeSummary, diagnose } from './diagnosis.js'
export { type Fleet, loneInstances, loneWarning, reportFolderOf } from './fleets.js'
export { markOf, parseReport } from './instance-report.js'
export type { InstanceState } from './instance-state.js'
export { invalidValuesReason } from './member-status.js'
export { type Rejected, rejectionsOf } from './rejections.js'
export type { Failure } from './rollout-record.js'
export { summarizeRollout } from './rollout-summary.js'
export type { ReadPast } from './settings-changes.js'
export {
  checkScopeCount,
  type Followed,
  type Instance,
  type InstanceSurvey,
  type ReportEntry,
  readReports,
  type Scope,
  type SettingEntry,
  Surveyor,
  scopesOf,
} from './survey.js'
