import { messageOf } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { Layer } from '../../../src/cli/commands/run/environment.js'
import { Instance, type InstanceHost } from '../../../src/cli/commands/run/instance.js'
import { SchemaError } from '../../../src/cli/commands/run/settings-schema.js'
import { HookError } from '../../../src/cli/commands/transfer/shell-hook.js'
import type { SimulatedClock } from '../simulated-clock.js'
import { SimulatedProcess } from '../world/process.js'
import { Connection } from './connection.js'
import { type Ledger, type Life, type PodRecord, type Run, servedUntil } from './ledger.js'
import { NodeService } from './node-service.js'
import { SimulatedProgram } from './program.js'
import type { Server } from './server.js'
import type { Setup } from './setup.js'
import { failsSchema, prefixes, reportPrefix } from './values.js'

const notReady = new HookError('--ready exited with code 1', '')

export interface Surroundings {
  readonly clock: SimulatedClock
  readonly random: Random
  readonly server: Server
  readonly setup: Setup
  readonly ledger: Ledger
  /** The number of processes so far. */
  processes: number
  note(line: string): void
}

/** One process of `metastore run`. */
interface Container {
  readonly record: Life
  readonly process: SimulatedProcess
  readonly connection: Connection
  readonly instance: Instance | NodeService
  program?: SimulatedProgram
}

/** A place for one instance, under a supervisor that restarts it and has a liveness probe. */
export class Pod {
  readonly record: PodRecord
  life: Container | undefined
  private cacheText: string | undefined
  private cutUntilMs = 0
  /** The failures in a row, which lengthen the pause before a restart. */
  private exits = 0

  constructor(
    private readonly fleet: Surroundings,
    readonly version: number,
  ) {
    const { ledger, clock } = fleet
    const name = `pod-${ledger.pods.length}`
    this.record = { name, version, fromMs: clock.nowMs(), toMs: Infinity, runs: [] }
    ledger.pods.push(this.record)
    this.start()
  }

  get program(): SimulatedProgram | undefined {
    return this.life?.program
  }

  get isServing(): boolean {
    return this.program?.isServing === true
  }

  /** Signals `run`, which the supervisor then restarts. SIGKILL also hits the program. */
  signal(signal: 'SIGTERM' | 'SIGKILL', ending: Run['ending'] = 'fault'): void {
    const { life } = this
    if (life === undefined) return
    this.note(`gets ${signal}`)
    life.program?.end(ending)
    life.record.signals.push({ signal, atMs: this.fleet.clock.nowMs() })
    if (signal === 'SIGKILL') this.exited(life, 137)
    else life.instance.receive(signal)
  }

  remove(): void {
    this.record.toMs = this.fleet.clock.nowMs()
    this.signal('SIGTERM')
  }

  cut(durationMs: number): void {
    const { clock, server } = this.fleet
    this.fleet.ledger.disturb('network', this.record, durationMs)
    this.cutUntilMs = Math.max(this.cutUntilMs, clock.nowMs() + durationMs)
    server.networkChanged()
    clock.schedule(durationMs, () => server.networkChanged())
  }

  private start(): void {
    if (this.record.toMs < Infinity) return
    const { clock, server, setup, ledger, random } = this.fleet
    const pid = ++this.fleet.processes
    const process = new SimulatedProcess(clock, pid)
    const isCut = () => clock.nowMs() < this.cutUntilMs
    const settings = {
      prefixes,
      required: [],
      onChange: 'rolling',
      under: reportPrefix,
      variables: { inherited: {}, allowed: [] },
      minReadyMs: setup.minReadyMs || undefined,
      readyTimeoutMs: setup.readyTimeoutMs,
      bakeMs: setup.has('brief') ? setup.bakeMs : undefined,
      isJob: setup.has('job'),
      checkSchema: setup.has('schema') ? this.checkSchema : undefined,
    } as const
    const identity = { host: this.record.name, pid, nonce: random.below(2 ** 32).toString(16) }
    const name = Object.values(identity).join('-')
    const record = ledger.addLife(name, this.record)
    const host = { ...this.hostOf(process, record), identity }
    const life: Container = {
      record,
      process,
      connection: new Connection(server, process, 'service', isCut),
      instance: setup.has('node')
        ? new NodeService(settings, host, setup, this.version)
        : new Instance(settings, host),
    }
    this.life = life
    this.probeLiveness(life, clock.nowMs())
    life.instance.run(life.connection).then(
      (code) => this.exited(life, code),
      (error) => {
        // Without the store and a cache, `run` has nothing to start with.
        if (error.code === undefined && !(error instanceof SchemaError))
          this.fleet.ledger.violate('run throws', error.stack)
        record.log.push(messageOf(error))
        this.note(messageOf(error))
        this.exited(life, 1)
      },
    )
  }

  private readonly checkSchema = (layers: readonly Layer[]): void => {
    const entries = layers.flatMap((layer) => layer.entries)
    const values = Object.fromEntries(entries.map(([key, value]) => [key, String(value)]))
    if (failsSchema(values, this.version)) throw new SchemaError('the keys do not match --schema')
  }

  private hostOf(process: SimulatedProcess, life: Life): Omit<InstanceHost, 'identity'> {
    const { ledger, random, setup } = this.fleet
    const afterDisk = <T>(work: () => T) =>
      new Promise<T>((resolve) => process.schedule(1 + random.below(20), () => resolve(work())))
    const cache = {
      path: 'run.cache',
      read: () => afterDisk(() => this.cacheText),
      write: (text: string) =>
        afterDisk(() => {
          this.cacheText = text
        }),
    }
    const spawn = (environment) => {
      const program = new SimulatedProgram(environment, life, ledger, process, random, () =>
        this.signal('SIGKILL', 'oom'),
      )
      this.note(`starts version ${this.version} with "${program.run.id}"`)
      void program.exited.then((code) => this.note(`its program exits with ${code}`))
      this.life.program = program
      return program
    }
    const write = (line: string) => {
      life.log.push(line)
      this.note(line.trimEnd())
    }
    const probe = () => (this.program?.passesProbe() ? Promise.resolve() : Promise.reject(notReady))
    return {
      clock: process,
      cache: setup.has('uncached') ? undefined : cache,
      probe: setup.has('ready') ? probe : undefined,
      spawn,
      stderr: { write },
    }
  }

  /** Acts once the program has not served for too long, counted from the start of `run`. */
  private probeLiveness(life: Container, bornMs: number): void {
    const { clock, setup } = this.fleet
    const served = this.record.runs.findLast(({ readyMs }) => readyMs < Infinity)
    const servedMs = served ? servedUntil(served) : 0
    const leftMs = Math.max(bornMs, servedMs) + setup.livenessMs - clock.nowMs()
    if (leftMs > 0) {
      const delayMs = Math.ceil(Math.min(leftMs, setup.livenessMs))
      life.process.schedule(delayMs, () => this.probeLiveness(life, bornMs))
      return
    }
    this.note('fails its liveness probe')
    this.signal(setup.has('brutal') ? 'SIGKILL' : 'SIGTERM', 'probed')
  }

  private exited(life: Container, code: number): void {
    if (this.life !== life) return
    const { clock, random } = this.fleet
    this.note(`exits with ${code}`)
    life.program?.end('stopped')
    life.record.toMs = clock.nowMs()
    life.process.end()
    life.connection.close()
    this.life = undefined
    this.exits = ['fault', 'finished'].includes(life.program?.run.ending) ? 0 : this.exits + 1
    clock.schedule(Math.min(1000 * 2 ** this.exits, 16_000) - random.below(900), () => this.start())
  }

  private note(line: string): void {
    this.fleet.note(`${this.record.name} ${line}`)
  }
}
