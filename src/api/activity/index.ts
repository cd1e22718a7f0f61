export { ActivityLog, Meter, type Watches } from './activity-log.js'
export { mergeReports } from './report.js'
export { type Client, maxPrefixBytes } from './slice.js'
