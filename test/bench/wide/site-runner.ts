// Measures jobs on one running server, through each of its interfaces.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { BenchSubject } from '../bench-subjects.js'
import { drawEntries, type Entry, moved } from './inputs.js'
import type { Interface, Site } from './interfaces.js'
import type { Job, Task } from './job.js'
import { type Cost, growthFactor, spreadOf } from './ranking.js'
import { NotOffered } from './rpc.js'
import { cpuTimeOf, inTime, TimedOut } from './timing.js'
import { verify } from './verify.js'

export interface RunnerOptions {
  readonly etcd?: BenchSubject
  readonly seed: number
  /** Multiplies every size. */
  readonly scale: number
  /** The number of samples at each size. */
  readonly rounds: number
  /** A sample repeats a read-only job for at least this long. */
  readonly repeatMs: number
  /** The limit for one sample with its preparation, and for starting or stopping a server. */
  readonly timeoutMs: number
}

export interface WideResults {
  readonly costs: Cost[]
  readonly failures: string[]
}

interface Place {
  readonly subject: BenchSubject
  readonly site: Site
  readonly folder: string
}

/** Fewer samples have no spread. */
const leastRounds = 2
/** A watch from a revision passes over later writes, so the larger task is prepared first. */
const passes = ['tenfold', 'usual'] as const

export class SiteRunner {
  readonly #options: RunnerOptions
  readonly #place: Place
  readonly #entriesBySize = new Map<number, Entry[]>()
  #tasks = 0

  constructor(options: RunnerOptions, place: Place) {
    this.#options = options
    this.#place = place
  }

  /** After a warm-up, the sizes take turns, so that both meet the same compiled code, heap and store. */
  async run(job: Job, hasTime: () => boolean): Promise<WideResults> {
    const { subject, site } = this.#place
    const { scale, rounds, repeatMs, timeoutMs, etcd } = this.#options
    const usual = Math.ceil(job.size * scale)
    const sizes = { usual, tenfold: usual * growthFactor }
    const offered = site.interfaces.filter((way) => way.formOf(job))
    const series = new Map(offered.map((way) => [way, { usual: [], tenfold: [], wallMs: 0 }]))
    const failures: string[] = []
    const tasks = new Map<number, Task>()
    const release = async () => {
      for (const { resources } of tasks.values()) await resources.disposeAsync()
      tasks.clear()
    }
    const taskOf = async (size: number) => {
      if (!job.readOnly || (job.coversStore && !tasks.has(size))) await release()
      if (!tasks.has(size)) tasks.set(size, await this.#prepare(job, size))
      return tasks.get(size)
    }
    const runRound = async (isWarmUp: boolean) => {
      for (const pass of passes) {
        for (const [way, samples] of series) {
          if (isWarmUp && way.isCommand) continue
          // Equally long samples have equal chances to include a garbage collection.
          const leastMs = way.isCommand
            ? 0
            : Math.max(repeatMs, pass === 'usual' ? samples.wallMs : 0)
          try {
            const sampling = taskOf(sizes[pass]).then((task) =>
              this.#sample(job, way, task, leastMs),
            )
            const { cpuMs, wallMs } = await inTime(sampling, timeoutMs)
            samples.wallMs = Math.min(wallMs, growthFactor * repeatMs)
            if (!isWarmUp) samples[pass].push(cpuMs)
          } catch (error) {
            series.delete(way)
            if (error instanceof NotOffered) continue
            const label = `${job.name}, ${way.name}, ${subject.name}, size ${sizes[pass]}`
            failures.push(`${label}: ${(error as Error).message}`)
            // The job is still running, and would be charged to the other interfaces.
            if (error instanceof TimedOut) series.clear()
          }
        }
      }
    }
    await runRound(true)
    for (let round = 0; round < rounds && (round < leastRounds || hasTime()); round++) {
      await runRound(false)
    }
    await inTime(release(), timeoutMs).catch((error) => failures.push(`${job.name}: ${error}`))
    const costs = [...series].flatMap(([way, samples]) =>
      passes.toReversed().map((pass) => ({
        job: job.name,
        interface: way.name,
        isEtcd: subject === etcd,
        pass,
        operations: job.operations?.(sizes[pass]) ?? sizes[pass],
        ...spreadOf(samples[pass]),
      })),
    )
    return { costs, failures }
  }

  async #prepare(job: Job, size: number): Promise<Task> {
    const { subject, site } = this.#place
    const name = `task${this.#tasks++}`
    const [prefix, folder] = [`${name}/`, join(this.#place.folder, name)]
    await mkdir(folder)
    const drawn = this.#entriesBySize.getOrInsertComputed(size, () =>
      drawEntries(this.#options.seed, '', size),
    )
    const entries = moved(drawn, '', prefix)
    const { endpoint, admin } = site
    await using resources = new AsyncDisposableStack()
    const task = { size, prefix, entries, folder, endpoint, subject, admin, resources, revision: 0 }
    const prepared = await job.prepare?.(task)
    const revision = typeof prepared === 'number' ? prepared : 0
    return { ...task, revision, resources: resources.move() }
  }

  /** Returns the mean CPU time of a run, and the duration of all runs. */
  async #sample(job: Job, way: Interface, task: Task, leastMs: number) {
    const form = way.formOf(job)
    let [runs, wallMs] = [0, 0]
    let result: unknown
    const repeat = async () => {
      const startMs = performance.now()
      do {
        result = await form(task)
        // Back to back in one turn, an embedded replay would share the rows that the last one read.
        await nextTurn()
        runs++
        wallMs = performance.now() - startMs
      } while (job.readOnly && wallMs < leastMs)
    }
    const countsThisProcess = way.isInProcess || job.hasClients === true
    const cpuMs = await cpuTimeOf(repeat, this.#place.site.pids, countsThisProcess)
    await verify(job, task, result)
    return { cpuMs: cpuMs / runs, wallMs }
  }
}
