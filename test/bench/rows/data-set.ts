import type { BenchSubject, RunningServer } from '../bench-subjects.js'
import { cpuTimeMs, withCpuTime } from '../cpu-time.js'
import type { Servers, Setup } from '../group.js'
import type { LoadGenerator } from '../load/generator.js'
import { bulkFillOf, fillOf } from '../load/jobs.js'
import type { Measurement } from '../measurement.js'

/** A restartable server with a large data set. */
export class DataSet implements Servers {
  readonly generator: LoadGenerator
  readonly subject: BenchSubject
  /** The keys per second of each {@link bulkLoad} that added keys. */
  readonly bulkLoads: Measurement[] = []
  readonly #directory: string
  #server: RunningServer
  #loaded = 0

  private constructor(
    subject: BenchSubject,
    directory: string,
    generator: LoadGenerator,
    server: RunningServer,
  ) {
    this.subject = subject
    this.#directory = directory
    this.generator = generator
    this.#server = server
  }

  static async open({ subject, folder, generator }: Setup): Promise<DataSet> {
    return new DataSet(subject, folder, generator, await subject.start(folder))
  }

  get endpoint(): string {
    return this.#server.endpoint
  }

  get port(): number {
    return this.#server.port
  }

  get pid(): number {
    return this.#server.pid
  }

  get pids(): readonly number[] {
    return [this.pid]
  }

  /** Adds keys, each in its own revision, until there are `keys` of them. */
  async load(keys: number): Promise<void> {
    if (keys <= this.#loaded) return
    const calls = { kind: 'ascending puts', first: this.#loaded } as const
    await this.generator.measure(this.port, fillOf(calls, keys - this.#loaded))
    this.#loaded = keys
  }

  /** Like {@link load}, in large transactions. */
  async bulkLoad(keys: number): Promise<void> {
    const added = keys - this.#loaded
    if (added <= 0) return
    const measured = await withCpuTime(this.pids, async () => {
      const job = bulkFillOf(this.#loaded, keys)
      const { figure, operations: transactions = 1 } = await this.generator.measure(this.port, job)
      return { figure: (figure * added) / transactions, operations: added }
    })
    this.bulkLoads.push(measured)
    this.#loaded = keys
  }

  /** Shuts the server down gracefully, and measures its next start. */
  async restart(): Promise<Measurement> {
    await this.#server.stop()
    const { server, startup } = await timedStart(this.subject, this.#directory)
    this.#server = server
    return startup
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.stop()
  }
}

/** Starts a server, and measures the time in ms from launch to the first linearizable range. */
export async function timedStart(
  subject: BenchSubject,
  folder: string,
): Promise<{ server: RunningServer; startup: Measurement }> {
  const startedMs = performance.now()
  const server = await subject.start(folder)
  return {
    server,
    startup: { figure: performance.now() - startedMs, cpuMs: cpuTimeMs(server.pid) },
  }
}
