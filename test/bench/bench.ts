import { temporaryFolder } from '../support/temporary-folder.js'
import type { BenchSubject } from './bench-subjects.js'
import { untilIdle } from './cpu-time.js'
import type { Group, Servers } from './group.js'
import { LoadGenerator } from './load/generator.js'
import type { BenchRow, Outcome, RunTime, Step } from './measurement.js'
import type { EverydaySizes } from './rows/everyday-rows.js'
import { allSections, type Section } from './sections.js'
import { outcomeText, renderBriefTable, renderTable } from './table.js'
import { keepCpusBusy, UndisturbedMeasurements } from './undisturbed-measurements.js'

export interface BenchOptions {
  /** The last subject is the baseline. */
  readonly subjects: readonly BenchSubject[]
  readonly time: RunTime
  readonly rounds: number
  readonly everyday: Omit<EverydaySizes, 'agingWrites'>
  /** The number of writes that age the servers of the everyday and single-connection rows. */
  readonly agingWrites: number
  /** Whether the tables have one number per cell. */
  readonly brief?: boolean
  /** The size of the data set, or 0 for none. */
  readonly keys: number
  /** Selects rows whose `section: name` contains one of these `|`-separated strings. */
  readonly rows: string
  /** The number of puts that a member misses in the catch-up benchmark. */
  readonly missedPuts: number
  /** The number of leader kills per round. */
  readonly leaderKills: number
  /** The number of load generator processes. */
  readonly processes: number
  /** The total time allowed for waiting out CPU steal and repeating rows. */
  readonly retryBudgetMs: number
  /** Reports progress. */
  readonly log: (line: string) => void
  /** Receives the tables so far after every measurement. */
  readonly save?: (markdown: string) => void
}

export interface BenchReport {
  readonly markdown: string
  /** The errors of rows that failed. */
  readonly failures: readonly string[]
}

/**
 * Runs the selected rows. Except on large stores, the subjects alternate in each round of a row, so
 * that machine noise affects them equally. A failed row does not stop the run.
 * @throws Error if no row is selected
 */
export async function runBench(options: BenchOptions): Promise<BenchReport> {
  const bench = new Bench(options)
  if (bench.report().markdown === '') throw new Error(`no row contains "${options.rows}"`)
  await bench.run()
  return bench.report()
}

class Bench {
  readonly #options: BenchOptions
  readonly #sections: readonly Section[]
  readonly #outcomes = new Map<string, Map<string, Outcome[]>>()
  readonly #generator: LoadGenerator
  readonly #undisturbed: UndisturbedMeasurements
  readonly #failures: string[] = []

  constructor(options: BenchOptions) {
    this.#options = options
    this.#sections = allSections(options, options.time)
    this.#undisturbed = new UndisturbedMeasurements(options.retryBudgetMs, {
      keepCpusBusy,
      log: options.log,
    })
    this.#generator = new LoadGenerator(options.processes, options.log)
    for (const { name } of options.subjects) this.#outcomes.set(name, new Map())
  }

  async run(): Promise<void> {
    for (const { name, groups } of this.#sections) {
      for (const group of groups) {
        const steps = group.steps.filter(({ rows }) => rows.some((row) => this.#chosen(name, row)))
        if (steps.length > 0) await this.#runGroup({ ...group, steps })
      }
    }
  }

  report(): BenchReport {
    const { subjects, brief } = this.#options
    const render = brief ? renderBriefTable : renderTable
    const columns = subjects.map(({ name }) => ({
      name,
      outcomes: this.#outcomes.get(name) ?? new Map(),
    }))
    const tables = this.#sections.flatMap(({ name: section, groups }) => {
      const chosen = groups.flatMap(rowsOf).filter((row) => this.#chosen(section, row))
      return chosen.length === 0 ? [] : [`### ${section}\n\n${render(chosen, columns)}`]
    })
    return { markdown: tables.join('\n'), failures: this.#failures }
  }

  #chosen(section: string, row: BenchRow): boolean {
    return this.#options.rows.split('|').some((text) => `${section}: ${row.name}`.includes(text))
  }

  async #runGroup(group: Group): Promise<void> {
    const { rounds, time } = this.#options
    const subjects: BenchSubject[] = []
    for (const subject of this.#options.subjects) {
      const omitted = await group.obstacle?.(subject)
      if (omitted === undefined) subjects.push(subject)
      else for (const row of rowsOf(group)) this.#note(subject, row, { omitted })
    }
    const turns = Array.from({ length: rounds }, () => subjects).flat()
    switch (group.lifetime) {
      case 'group':
        return await this.#runShared(group, subjects, rounds)
      case 'round':
        for (const subject of turns) await this.#runShared(group, [subject], 1)
        return
      case 'measurement':
        for (const step of group.steps) {
          for (const subject of turns) {
            await this.#attempt(subject, step.rows, async () => {
              await using folder = await temporaryFolder('bench')
              await using servers = await this.#open(group, subject, folder.path)
              return await step.measure(servers, time)
            })
          }
        }
    }
  }

  /** Starts each subject's servers once, and runs all steps on them. */
  async #runShared(group: Group, subjects: readonly BenchSubject[], rounds: number): Promise<void> {
    await using parent = await temporaryFolder('bench')
    const running = new Map<BenchSubject, Servers>()
    try {
      for (const subject of subjects) {
        await this.#noteFailure(subject, rowsOf(group), async () => {
          const folder = await temporaryFolder('subject', parent.path)
          running.set(subject, await this.#open(group, subject, folder.path))
        })
      }
      for (const step of group.steps) await this.#runRounds(step, running, rounds)
    } finally {
      for (const servers of running.values()) await servers[Symbol.asyncDispose]()
    }
  }

  async #runRounds(
    step: Step<Servers>,
    running: ReadonlyMap<BenchSubject, Servers>,
    rounds: number,
  ): Promise<void> {
    for (let round = 1; round <= rounds; round++) {
      const time = { ...this.#options.time, ...(round > 1 && { maxWarmUpSeconds: 0 }) }
      for (const [subject, servers] of running) {
        // A server that has crashed must fail only its own rows.
        await Promise.allSettled([...running.values()].map(({ pids }) => untilIdle(pids)))
        await this.#attempt(subject, step.rows, () => step.measure(servers, time))
      }
    }
  }

  #open(group: Group, subject: BenchSubject, folder: string): Promise<Servers> {
    return group.open({ subject, folder, generator: this.#generator })
  }

  /** Records the outcome of `measure`, or its failure, for each row. */
  #attempt(
    subject: BenchSubject,
    rows: readonly BenchRow[],
    measure: () => Promise<readonly Outcome[]>,
  ): Promise<void> {
    return this.#noteFailure(subject, rows, async () => {
      const { result, stolenPart } = await this.#undisturbed.measure(measure)
      for (const [index, row] of rows.entries()) {
        const outcome = result[index] ?? { omitted: 'not measured' }
        this.#note(subject, row, 'omitted' in outcome ? outcome : { ...outcome, stolenPart })
      }
    })
  }

  async #noteFailure(
    subject: BenchSubject,
    rows: readonly BenchRow[],
    work: () => Promise<void>,
  ): Promise<void> {
    try {
      await work()
    } catch (error) {
      const failure = `failed: ${error instanceof Error ? error.message : String(error)}`
      const [omitted = failure] = failure.split('\n', 1)
      this.#failures.push(`${subject.name}: ${failure}`)
      this.#options.log(`${subject.name}: ${failure}`)
      for (const row of rows) this.#note(subject, row, { omitted })
    }
  }

  #note(subject: BenchSubject, row: BenchRow, outcome: Outcome): void {
    const all = this.#outcomes.get(subject.name)
    all?.set(row.name, [...(all.get(row.name) ?? []), outcome])
    this.#options.log(`${subject.name}: ${row.name}: ${outcomeText(outcome, row.unit)}`)
    this.#options.save?.(this.report().markdown)
  }
}

function rowsOf({ steps }: Group): BenchRow[] {
  return steps.flatMap(({ rows }) => rows)
}
