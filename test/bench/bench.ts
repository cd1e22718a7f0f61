import { KvService } from '../../src/wire/generated/services.js'
import { PutRequest } from '../../src/wire/index.js'
import { RawClient } from '../support/raw-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import type { BenchSubject } from './bench-subjects.js'
import { hasEtcdBenchmark } from './load/etcd-benchmark.js'
import { LoadGenerator } from './load/generator.js'
import { putMessage } from './load/messages.js'
import type { BenchRow, Outcome, RunTime, Step } from './measurement.js'
import { accessSteps } from './rows/access-rows.js'
import { backupSteps, hasContinuousBackup } from './rows/backup-rows.js'
import { callSteps, type EmptyServer } from './rows/call-rows.js'
import { clientSteps } from './rows/client-rows.js'
import { clusterSteps } from './rows/cluster-rows.js'
import { configSteps } from './rows/config-rows.js'
import { dataSteps, halfwaySteps } from './rows/data-rows.js'
import { DataSet } from './rows/data-set.js'
import { goClientSteps } from './rows/go-client-rows.js'
import { neighbourSteps } from './rows/neighbour-rows.js'
import { cpuTimeMs } from './rows/process-usage.js'
import { ThreeMembers } from './rows/three-members.js'
import { topicSteps } from './rows/topic-rows.js'
import { outcomeText, renderTable } from './table.js'
import { keepCpusBusy, UndisturbedMeasurements } from './undisturbed-measurements.js'

export interface BenchOptions {
  /** The last subject is the baseline. */
  readonly subjects: readonly BenchSubject[]
  readonly time: RunTime
  readonly rounds: number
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
}

export interface BenchReport {
  readonly markdown: string
  /** The errors of rows that failed. */
  readonly failures: readonly string[]
}

const startRows: readonly BenchRow[] = [
  { name: 'start to ready, empty', unit: 'ms' },
  { name: 'startup CPU time', unit: 'ms' },
]
const emptyServerSteps = [...callSteps, ...clientSteps, ...configSteps]
const callSection = 'empty server'
const accessSection = 'TLS and users'
const neighbourSection = 'noisy neighbour'
const clusterSection = 'three members'
const goClientSection = 'Go clients'
const topicSection = 'topics'
const backupSection = 'continuous backup'

/**
 * Runs all rounds. Where each row has its own servers, the subjects alternate row by row, so that
 * machine noise affects them equally. A failed row does not stop the run.
 * @throws Error if no row is selected
 */
export async function runBench(options: BenchOptions): Promise<BenchReport> {
  const bench = new Bench(options)
  if (bench.report().markdown === '') throw new Error(`no row contains "${options.rows}"`)
  for (let round = 1; round <= options.rounds; round++) {
    await bench.calls()
    await bench.access()
    await bench.data()
    await bench.cluster()
    await bench.goClients()
    await bench.topics()
    await bench.backups()
    options.log(`round ${round} of ${options.rounds} done`)
  }
  return bench.report()
}

class Bench {
  readonly #options: BenchOptions
  readonly #outcomes = new Map<string, Map<string, Outcome[]>>()
  readonly #generator: LoadGenerator
  readonly #undisturbed: UndisturbedMeasurements
  readonly #failures: string[] = []

  constructor(options: BenchOptions) {
    this.#options = options
    this.#undisturbed = new UndisturbedMeasurements(options.retryBudgetMs, {
      keepCpusBusy,
      log: options.log,
    })
    this.#generator = new LoadGenerator(options.processes, options.log)
    for (const { name } of options.subjects) this.#outcomes.set(name, new Map())
  }

  /** Each row starts with an empty server, so that it is unaffected by other rows' data. */
  async calls(): Promise<void> {
    if (startRows.some((row) => this.#chosen(callSection, row))) {
      await this.#inTurn(startRows, (subject) => startOnce(subject))
    }
    for (const step of this.#select(callSection, emptyServerSteps)) {
      await this.#inTurn(step.rows, (subject) => this.#onEmptyServer(subject, step))
    }
  }

  /** Each row starts its own servers, with TLS, authentication or a noisy neighbour. */
  async access(): Promise<void> {
    const steps = [
      ...this.#select(accessSection, accessSteps),
      ...this.#select(neighbourSection, neighbourSteps),
    ]
    for (const step of steps) {
      await this.#inTurn(step.rows, (subject) =>
        step.measure({ subject, generator: this.#generator }, this.#options.time),
      )
    }
  }

  /** Runs all rows on one server's data set before moving to the next server. */
  async data(): Promise<void> {
    for (const subject of this.#options.subjects) await this.#dataOf(subject)
  }

  /** Each row starts with three fresh members. */
  async cluster(): Promise<void> {
    for (const step of this.#select(clusterSection, clusterSteps(this.#options))) {
      await this.#inTurn(step.rows, (subject) => this.#onThreeMembers(subject, step))
    }
  }

  /** Without etcd's `benchmark` program, the rows are omitted rather than failed. */
  async goClients(): Promise<void> {
    const steps = this.#select(goClientSection, goClientSteps)
    const canRun = steps.length > 0 && hasEtcdBenchmark()
    const missing = { omitted: "etcd's benchmark program is not on the PATH" }
    for (const step of steps) {
      await this.#inTurn(step.rows, async (subject) =>
        canRun ? await step.measure(subject, this.#options.time) : [missing],
      )
    }
  }

  async topics(): Promise<void> {
    for (const step of this.#select(topicSection, topicSteps)) {
      for (const subject of this.#options.subjects.filter(({ hasTopics }) => hasTopics)) {
        await this.#attempt(subject, step.rows, () => this.#onThreeMembers(subject, step))
      }
    }
  }

  async backups(): Promise<void> {
    const { subjects, time } = this.#options
    for (const step of this.#select(backupSection, backupSteps(time))) {
      for (const subject of subjects) {
        const { program } = subject
        if (program === undefined || !(await hasContinuousBackup(program))) continue
        const servers = { subject, program, generator: this.#generator }
        await this.#attempt(subject, step.rows, () => step.measure(servers, time))
      }
    }
  }

  report(): BenchReport {
    const { keys, subjects } = this.#options
    const sections = [
      { section: callSection, rows: [...startRows, ...rowsOf(emptyServerSteps)] },
      { section: accessSection, rows: rowsOf(accessSteps) },
      { section: neighbourSection, rows: rowsOf(neighbourSteps) },
      {
        section: this.#dataSection,
        rows: keys === 0 ? [] : rowsOf([...halfwaySteps(keys), ...dataSteps(keys)]),
      },
      { section: clusterSection, rows: rowsOf(clusterSteps(this.#options)) },
      { section: goClientSection, rows: rowsOf(goClientSteps) },
      { section: topicSection, rows: rowsOf(topicSteps) },
      { section: backupSection, rows: rowsOf(backupSteps(this.#options.time)) },
    ]
    const columns = subjects.map(({ name }) => ({
      name,
      outcomes: this.#outcomes.get(name) ?? new Map(),
    }))
    const tables = sections.flatMap(({ section, rows }) => {
      const chosen = rows.filter((row) => this.#chosen(section, row))
      return chosen.length === 0 ? [] : [`### ${section}\n\n${renderTable(chosen, columns)}`]
    })
    return { markdown: tables.join('\n'), failures: this.#failures }
  }

  get #dataSection(): string {
    return `data set of ${this.#options.keys.toLocaleString('en-US')} keys`
  }

  #chosen(section: string, row: BenchRow): boolean {
    return this.#options.rows.split('|').some((text) => `${section}: ${row.name}`.includes(text))
  }

  #select<Subject>(section: string, steps: readonly Step<Subject>[]): Step<Subject>[] {
    return steps.filter(({ rows }) => rows.some((row) => this.#chosen(section, row)))
  }

  async #inTurn(
    rows: readonly BenchRow[],
    measure: (subject: BenchSubject) => Promise<readonly Outcome[]>,
  ): Promise<void> {
    for (const subject of this.#options.subjects) {
      await this.#attempt(subject, rows, () => measure(subject))
    }
  }

  async #dataOf(subject: BenchSubject): Promise<void> {
    const { keys } = this.#options
    const halfway = this.#select(this.#dataSection, halfwaySteps(keys))
    const whole = this.#select(this.#dataSection, dataSteps(keys))
    if (keys === 0 || halfway.length + whole.length === 0) return
    await this.#noteFailure(subject, [], async () => {
      await using folder = await temporaryFolder('bench')
      const data = await DataSet.open(subject, folder.path, this.#generator)
      try {
        if (halfway.length > 0) await data.load(Math.floor(keys / 2))
        await this.#measureAll(subject, halfway, data)
        await data.load(keys)
        this.#options.log(`${subject.name}: ${keys} keys loaded`)
        await this.#measureAll(subject, whole, data)
      } finally {
        await data.close()
      }
    })
  }

  async #onThreeMembers(
    subject: BenchSubject,
    step: Step<ThreeMembers>,
  ): Promise<readonly Outcome[]> {
    await using folder = await temporaryFolder('bench')
    await using members = await ThreeMembers.start(subject, folder.path, this.#generator)
    return await step.measure(members, this.#options.time)
  }

  async #onEmptyServer(
    subject: BenchSubject,
    step: Step<EmptyServer>,
  ): Promise<readonly Outcome[]> {
    await using folder = await temporaryFolder('bench')
    const server = await subject.start(folder.path)
    try {
      await putOnce(server.endpoint)
      const emptyServer = { port: server.port, generator: this.#generator }
      return await step.measure(emptyServer, this.#options.time)
    } finally {
      await server.stop()
    }
  }

  async #measureAll(
    subject: BenchSubject,
    steps: readonly Step<DataSet>[],
    data: DataSet,
  ): Promise<void> {
    for (const step of steps) {
      await this.#attempt(subject, step.rows, () => step.measure(data, this.#options.time))
    }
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
  }
}

function rowsOf(steps: readonly { readonly rows: readonly BenchRow[] }[]): BenchRow[] {
  return steps.flatMap(({ rows }) => rows)
}

async function startOnce(subject: BenchSubject): Promise<readonly Outcome[]> {
  await using folder = await temporaryFolder('bench')
  const started = performance.now()
  const server = await subject.start(folder.path)
  const figure = performance.now() - started
  const usedMs = await cpuTimeMs(server.pid)
  await server.stop()
  return [{ figure }, { figure: usedMs }]
}

async function putOnce(endpoint: string): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    await client.call(KvService.put, PutRequest.decode(putMessage(0)))
  } finally {
    client.close()
  }
}
