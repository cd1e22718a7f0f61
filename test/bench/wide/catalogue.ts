import type { JobGroup } from './job.js'
import { archivedJobs, backupJobs } from './jobs/backups.js'
import { clusterJobs } from './jobs/cluster.js'
import { coordinationJobs } from './jobs/coordination.js'
import { historyJobs } from './jobs/history.js'
import { maintenanceJobs } from './jobs/maintenance.js'
import { readJobs } from './jobs/reads.js'
import { ruleJobs } from './jobs/rules.js'
import { settingsJobs } from './jobs/settings.js'
import { topicJobs } from './jobs/topics.js'
import { transferJobs } from './jobs/transfers.js'
import { writeJobs } from './jobs/writes.js'

const groups: readonly JobGroup[] = [
  { jobs: [...writeJobs, ...coordinationJobs] },
  { jobs: [...readJobs, ...historyJobs] },
  clusterJobs,
  { jobs: [...transferJobs, ...settingsJobs] },
  { jobs: [...ruleJobs, ...topicJobs] },
  { jobs: [...maintenanceJobs, ...backupJobs] },
  archivedJobs,
]

/** Returns the jobs whose names match, and their baselines. */
export function selectJobs(pattern: RegExp): JobGroup[] {
  const matching = groups.flatMap(({ jobs }) => jobs).filter(({ name }) => pattern.test(name))
  const names = new Set(matching.flatMap(({ name, baseline }) => [name, baseline]))
  return groups.map((group) => ({
    ...group,
    jobs: group.jobs.filter(({ name }) => names.has(name)),
  }))
}
