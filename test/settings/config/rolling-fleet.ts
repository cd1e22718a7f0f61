// Node services that use `rolling`, with the real store and simulated time.

import { asProgram } from '../../../src/base/caller.js'
import { checkInstances } from '../../../src/cli/commands/instances/check-instances.js'
import type { Config, ConfigOptions } from '../../../src/settings/config/config.js'
import { Connection } from '../../sim/rollout/connection.js'
import { NodeProcess } from '../../sim/rollout/node-process.js'
import { Server } from '../../sim/rollout/server.js'
import { Setup } from '../../sim/rollout/setup.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { seededRandom } from '../../support/seeded-random.js'

export const report = 'instances/'

export interface FleetOptions extends ConfigOptions<{ pool: unknown }> {
  readonly size?: number
  readonly isCached?: boolean
  readonly schema?: unknown
  /** The `change` listener. */
  listen?(pool: unknown, service: Service): unknown
}

/** A place with a disk, where one process runs at a time. */
export class Service {
  config: Config<{ pool: unknown }>
  node: NodeProcess
  cacheText: string | undefined
  /** Each value that a process has started with or changed to. */
  readonly seen: unknown[] = []
  readonly errors: string[] = []
  private life: { process: SimulatedProcess; connection: Connection }

  constructor(
    private readonly fleet: Services,
    readonly host: string,
  ) {}

  async start(overrides: FleetOptions = {}): Promise<this> {
    const { clock, server } = this.fleet
    const { size, isCached = true, schema, listen, ...options } = this.fleet.options
    const pid = ++this.fleet.processes
    const process = new SimulatedProcess(clock, pid)
    const connection = new Connection(server, process, 'root')
    const write = async (text: string) =>
      process.run(() => Object.assign(this, { cacheText: text }))
    this.life = { process, connection }
    this.node = new NodeProcess({
      clock: process,
      identity: { host: this.host, pid, nonce: `n${pid}` },
      cache: isCached ? { path: 'cache', read: async () => this.cacheText, write } : undefined,
      warn: (message) => this.errors.push(message),
    })
    const onError = (error: Error) => this.errors.push(error.message)
    const all = { report, rolling: true, onError, ...options, ...overrides }
    this.config = await clock.complete(this.node.config(connection, ['app/'], all, schema))
    this.seen.push(this.config.value.pool)
    this.config.on('change', ({ value }) => {
      this.seen.push(value.pool)
      return listen?.(value.pool, this)
    })
    return this
  }

  /** As a crash or a kill does. */
  exit(): void {
    this.life.process.end()
    this.life.connection.close()
  }

  restart(overrides?: FleetOptions): Promise<this> {
    this.exit()
    return this.start(overrides)
  }

  /** As a handler of SIGTERM does. */
  close(): Promise<void> {
    void this.node.signal()
    return this.fleet.clock.complete(this.config.close())
  }
}

export class Services {
  readonly all: Service[] = []
  processes = 0

  private constructor(
    readonly clock: SimulatedClock,
    readonly server: Server,
    readonly options: FleetOptions,
  ) {}

  /** Resolves once they have had a pool of 10 for long enough to be ready. */
  static async start(options: FleetOptions = {}): Promise<Services> {
    const clock = new SimulatedClock()
    const server = await Server.open(clock, seededRandom(1), new Setup([]))
    const fleet = new Services(clock, server, options)
    await fleet.put('pool', 10)
    while (fleet.all.length < (options.size ?? 4)) await fleet.add()
    await clock.advance(10_000)
    return fleet
  }

  get pools(): unknown[] {
    return this.all.map(({ config }) => config.value.pool)
  }

  /** Those that have ever had this value. */
  saw(pool: unknown): Service[] {
    return this.all.filter(({ seen }) => seen.includes(pool))
  }

  add(): Promise<Service> {
    this.all.push(new Service(this, `host-${this.all.length}`))
    return this.all.at(-1).start()
  }

  async put(name: string, value: unknown): Promise<number> {
    const request = { key: Buffer.from(`app/${name}`), value: Buffer.from(String(value)) }
    return (await this.clock.complete(this.server.store.put(request, asProgram))).header.revision
  }

  /** Stores a value, and resolves with the first service to get it. */
  async change(pool: unknown): Promise<Service> {
    await this.put('pool', pool)
    return this.next(pool)
  }

  /** Resolves with the next service to get this value. */
  async next(pool: unknown): Promise<Service> {
    const countOf = ({ seen }: Service) => seen.filter((each) => each === pool).length
    const before = this.all.map(countOf)
    const find = () => this.all.find((each, at) => countOf(each) > before[at])
    await this.clock.until(() => find() !== undefined)
    return find()
  }

  /** Runs `metastore instances --wait`. */
  async wait({ withRetry: retry = false, undoOnReject = false, expected = this.all.length } = {}) {
    const process = new SimulatedProcess(this.clock, ++this.processes)
    const connection = new Connection(this.server, process, 'root')
    const wait = { timeoutMs: 300_000, expected, undoOnReject }
    const checking = checkInstances(connection, process, { prefix: report, wait, retry })
    const { exitCode, lines, problems } = await this.clock.complete(checking, 360_000)
    connection.close()
    return { exitCode, text: [...lines, ...problems].join('\n') }
  }
}
