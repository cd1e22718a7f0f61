// Runs each job through each interface, and measures its CPU time.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject } from '../bench-subjects.js'
import { childrenTimeMs, cpuStopwatch } from '../cpu-time.js'
import { drawEntries } from './inputs.js'
import { embeddedSite, type Interface, type Site, serverSite } from './interfaces.js'
import type { Job, JobGroup, Task } from './job.js'
import { type Cost, growthFactor } from './ranking.js'
import { grpcRpc, NotOffered, type Rpc } from './rpc.js'
import { verify } from './verify.js'

export interface WideOptions {
  readonly groups: readonly JobGroup[]
  readonly metastore: BenchSubject
  readonly etcd?: BenchSubject
  readonly seed: number
  /** Multiplies every size. */
  readonly scale: number
  /** A read-only job is repeated for this long, so that a short one can be measured. */
  readonly repeatMs: number
  log(line: string): void
}

export interface WideResults {
  readonly costs: Cost[]
  readonly failures: string[]
}

/** Background work has finished when an interval uses less than a tenth of a core. */
const idle = { intervalMs: 20, maxCpuMs: 2, maxWaitMs: 3000 }

export async function runWide(options: WideOptions): Promise<WideResults> {
  const results: WideResults = { costs: [], failures: [] }
  const { metastore, etcd } = options
  for (const { jobs, flags } of options.groups) {
    // One server at a time, so that none is charged for another's background work.
    const visit = async (subject: BenchSubject, selected: readonly Job[], isEmbedded = false) => {
      if (selected.length === 0) return
      await using resources = new AsyncDisposableStack()
      const { path } = resources.use(await temporaryFolder('bench'))
      const site = await (isEmbedded
        ? embeddedSite(path, resources)
        : serverSite(subject, path, flags?.(path) ?? [], resources))
      const admin = resources.use(grpcRpc(site.endpoint))
      const runner = new SiteRunner(options, results, { subject, site, admin, folder: path })
      for (const job of selected) await runner.run(job)
    }
    const ofEtcd = jobs.filter(({ baseline }) => baseline === 'etcd')
    const embedded = jobs.filter((job) => job.rpc ?? job.client ?? job.embed)
    await visit(metastore, jobs)
    if (etcd !== undefined) await visit(etcd, ofEtcd)
    if (flags === undefined) await visit(metastore, embedded, true)
  }
  return results
}

interface Place {
  readonly subject: BenchSubject
  readonly site: Site
  readonly admin: Rpc
  readonly folder: string
}

class SiteRunner {
  readonly #options: WideOptions
  readonly #results: WideResults
  readonly #place: Place
  #tasks = 0

  constructor(options: WideOptions, results: WideResults, place: Place) {
    this.#options = options
    this.#results = results
    this.#place = place
  }

  async run(job: Job): Promise<void> {
    const { subject, site } = this.#place
    const usual = Math.ceil(job.size * this.#options.scale)
    const offered = new Set(site.interfaces.filter((way) => way.formOf(job)))
    for (const pass of ['warm-up', 'usual', 'tenfold'] as const) {
      const size = pass === 'tenfold' ? usual * growthFactor : usual
      await using resources = new AsyncDisposableStack()
      let task: Task | undefined
      for (const way of offered) {
        if (pass === 'warm-up' && way.isCommand) continue
        const label = `${job.name}, ${way.name}, ${subject.name}, size ${size}`
        try {
          if (task === undefined || !job.readOnly) task = await this.#prepare(job, size, resources)
          const cpuMs = await this.#measure(job, way, task)
          if (pass === 'warm-up') continue
          this.#results.costs.push({
            job: job.name,
            interface: way.name,
            isEtcd: subject === this.#options.etcd,
            pass,
            operations: job.operations?.(size) ?? size,
            cpuMs,
          })
          this.#options.log(`${label}: ${cpuMs.toFixed(1)} ms`)
        } catch (error) {
          offered.delete(way)
          if (error instanceof NotOffered) continue
          this.#results.failures.push(`${label}: ${(error as Error).message}`)
          this.#options.log(this.#results.failures.at(-1))
        }
      }
    }
  }

  async #prepare(job: Job, size: number, resources: AsyncDisposableStack): Promise<Task> {
    const { subject, site, admin } = this.#place
    const name = `task${this.#tasks++}`
    const [prefix, folder] = [`${name}/`, join(this.#place.folder, name)]
    await mkdir(folder)
    const entries = drawEntries(this.#options.seed, prefix, size)
    const { endpoint } = site
    const task = { size, prefix, entries, folder, endpoint, subject, admin, resources, revision: 0 }
    const prepared = await job.prepare?.(task)
    return typeof prepared === 'number' ? { ...task, revision: prepared } : task
  }

  /** Returns the CPU time of one run, including the background work that it causes. */
  async #measure(job: Job, way: Interface, task: Task): Promise<number> {
    const serverTimeMs = cpuStopwatch(this.#place.site.pids)
    const countsOwn = way.isInProcess || job.hasClients
    const clock = () => serverTimeMs() + childrenTimeMs() + (countsOwn ? ownTimeMs() : 0)
    const form = way.formOf(job)
    const results: unknown[] = []
    const beforeMs = await settled(clock)
    const endMs = performance.now() + this.#options.repeatMs
    do results.push(await form(task))
    while (job.readOnly && performance.now() < endMs)
    const cpuMs = ((await settled(clock)) - beforeMs) / results.length
    await verify(job, task, results.at(-1))
    return cpuMs
  }
}

/** Returns the clock's time at the start of the first idle interval. */
async function settled(clock: () => number): Promise<number> {
  let last = clock()
  for (let waitedMs = 0; waitedMs < idle.maxWaitMs; waitedMs += idle.intervalMs) {
    await pause(idle.intervalMs)
    const now = clock()
    if (now - last <= idle.maxCpuMs) return last
    last = now
  }
  return last
}

function ownTimeMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
