import type { BenchSubject, RunningServer } from '../bench-subjects.js'
import type { LoadGenerator } from '../load/generator.js'
import { fillOf } from '../load/jobs.js'
import type { Measurement } from '../measurement.js'

/** A restartable server with a large data set. */
export class DataSet {
  readonly generator: LoadGenerator
  readonly subject: BenchSubject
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

  static async open(
    subject: BenchSubject,
    directory: string,
    generator: LoadGenerator,
  ): Promise<DataSet> {
    return new DataSet(subject, directory, generator, await subject.start(directory))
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

  /** Adds keys until there are `keys` of them. */
  async load(keys: number): Promise<Measurement> {
    const calls = { kind: 'ascending puts', first: this.#loaded } as const
    const measured = await this.generator.measure(this.port, fillOf(calls, keys - this.#loaded))
    this.#loaded = keys
    return measured
  }

  /** Restarts the server. Returns the time in ms from launch to the first linearizable range. */
  async restart(): Promise<number> {
    await this.#server.stop()
    const started = performance.now()
    this.#server = await this.subject.start(this.#directory)
    return performance.now() - started
  }

  async close(): Promise<void> {
    await this.#server.stop()
  }
}
