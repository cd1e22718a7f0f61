// Takes each group of jobs to each of its servers.
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject } from '../bench-subjects.js'
import { clusterSite } from './cluster.js'
import { embeddedSite, serverSite } from './interfaces.js'
import type { Job, JobGroup } from './job.js'
import { Pace } from './pace.js'
import type { Cost } from './ranking.js'
import { type RunnerOptions, SiteRunner } from './site-runner.js'
import { inTime } from './timing.js'

export interface WideOptions extends RunnerOptions {
  readonly groups: readonly JobGroup[]
  readonly metastore: BenchSubject
  /** Rounds are dropped to finish within this time, and no job starts after it. */
  readonly limitMs?: number
  onCost(cost: Cost): void
  onFailure(failure: string): void
}

interface Visit {
  readonly group: JobGroup
  readonly subject: BenchSubject
  readonly isEmbedded: boolean
  readonly jobs: readonly Job[]
}

/** Runs one server or cluster at a time, so that none is charged for another's background work. */
export async function runWide(options: WideOptions): Promise<void> {
  const visits = options.groups.flatMap((group) => visitsOf(group, options))
  const weights = visits.flatMap((visit) => visit.jobs.map((job) => weightOf(job, visit)))
  const totalWeight = weights.reduce((sum, weight) => sum + weight, 0)
  const pace = new Pace(options.limitMs ?? Infinity, totalWeight, () => performance.now())
  for (const visit of visits) {
    const waiting = [...visit.jobs]
    const server = visit.isEmbedded ? 'embedded' : visit.subject.name
    while (waiting.length > 0 && !pace.isOver) {
      const [first] = waiting
      try {
        await runUntilFailure(visit, waiting, pace, options)
      } catch (error) {
        options.onFailure(`${first.name}, ${server}: ${(error as Error).message}`)
        if (waiting[0] === first) break
      }
    }
    if (waiting.length > 0) {
      options.onFailure(`not run on ${server}: ${waiting.map(({ name }) => name).join('; ')}`)
    }
  }
}

function visitsOf(group: JobGroup, { metastore, etcd }: WideOptions): Visit[] {
  const { jobs, flags, isCluster } = group
  const ofEtcd = etcd ? jobs.filter(({ baseline }) => baseline === 'etcd') : []
  const embedded =
    flags || isCluster ? [] : jobs.filter((job) => job.rpc ?? job.client ?? job.embed)
  return [
    { group, subject: metastore, isEmbedded: false, jobs },
    { group, subject: etcd, isEmbedded: false, jobs: ofEtcd },
    { group, subject: metastore, isEmbedded: true, jobs: embedded },
  ].filter((visit) => visit.jobs.length > 0)
}

/** Roughly how long a job takes: one per interface, and more for starting a process. */
function weightOf({ rpc, client, command, embed }: Job, { isEmbedded }: Visit): number {
  if (isEmbedded) return (rpc ? 1 : 0) + ((client ?? embed) ? 1 : 0)
  return (rpc ? 2 : 0) + (client ? 1 : 0) + (command ? 3 : 0)
}

/** Takes jobs from `waiting`. A failed job may have left its server busy or dead, so the next gets a new one. */
async function runUntilFailure(visit: Visit, waiting: Job[], pace: Pace, options: WideOptions) {
  const { group, subject, isEmbedded } = visit
  const resources = new AsyncDisposableStack()
  try {
    const { path: folder } = resources.use(await temporaryFolder('bench'))
    const flags = (subject.program && group.flags?.(folder)) || []
    const open = group.isCluster ? clusterSite : serverSite
    const site = await inTime(
      isEmbedded ? embeddedSite(folder, resources) : open(subject, folder, flags, resources),
      options.timeoutMs,
    )
    const runner = new SiteRunner(options, { subject, site, folder })
    while (waiting.length > 0 && !pace.isOver) {
      const job = waiting.shift()
      const { costs, failures } = await runner.run(job, pace.share(weightOf(job, visit)))
      for (const cost of costs) options.onCost(cost)
      for (const failure of failures) options.onFailure(failure)
      if (failures.length > 0) return
    }
  } finally {
    await inTime(resources.disposeAsync(), options.timeoutMs)
  }
}
