import type { InstanceHost, InstanceSettings } from '../../../src/cli/commands/run/instance.js'
import type { Config } from '../../../src/settings/config/config.js'
import type { Connection } from './connection.js'
import { NodeProcess } from './node-process.js'
import type { SimulatedProgram } from './program.js'
import type { Setup } from './setup.js'
import { failsSchema, type Values } from './values.js'

/** How long the requests that follow `beforeExit` keep a process alive. */
const lingerMs = 700
/** The most that the client delays a signal which the process does not handle. */
const signalDelayMs = 2000

/**
 * A service that uses `client.config` with `rolling`, in the place of `run`. Its `change` listener
 * replaces the program, as it would a connection pool, and a program that exits takes the process with it.
 */
export class NodeService {
  private readonly node: NodeProcess
  private config: Config<Values> | undefined
  private program: SimulatedProgram | undefined
  private isStopping = false
  private exit: (code: number) => void

  constructor(
    private readonly settings: InstanceSettings,
    private readonly host: InstanceHost,
    private readonly setup: Setup,
    private readonly version: number,
  ) {
    const warn = (message: string) => host.stderr.write(message)
    this.node = new NodeProcess({ ...host, warn })
  }

  /** Resolves with the exit code. */
  run(connection: Connection): Promise<number> {
    const { prefixes, required, under: report, minReadyMs, bakeMs, isJob } = this.settings
    const { probe } = this.host
    const ready = probe && ((_, signal) => probe(new Map(), signal))
    const rolling = { minReadyMs, bakeTimeMs: bakeMs, ready, job: isJob }
    const validate = (value: Values) =>
      this.setup.has('schema') && failsSchema(value, this.version)
        ? { issues: [{ message: 'is invalid' }] }
        : { value }
    const schema = { '~standard': { version: 1, vendor: 'sim', validate } }
    const onError = (error: Error) => this.node.warn(error.message)
    return new Promise((resolve, reject) => {
      this.exit = resolve
      this.node
        .config(connection, [...prefixes], { required, report, rolling, onError }, schema)
        .then((config) => {
          if (this.isStopping) return
          this.config = config as Config<Values>
          this.use(this.config.value)
          this.config.on('change', ({ value }) => this.change(value))
        }, reject)
    })
  }

  /** It has no handler until its configuration is loaded. */
  receive(): void {
    this.isStopping = true
    const told = this.node.signal(this.config !== undefined)
    if (this.config) return void this.config.close().then(() => this.exit(0))
    void told.then(() => this.exit(143))
    this.host.clock.schedule(signalDelayMs, () => this.exit(143))
  }

  private change(values: Values): void {
    if (this.isStopping) return
    this.program.end('stopped')
    const program = this.use(values)
    if (!this.setup.has('throwing') || program.run.behaviour !== 'crash') return
    program.end('exited')
    throw new Error('the listener fails')
  }

  private use(values: Values): SimulatedProgram {
    const entries = Object.entries(values).map(
      ([key, value]) => [key.toUpperCase(), value] as const,
    )
    const program = this.host.spawn(new Map(entries)) as SimulatedProgram
    this.program = program
    void program.exited.then(async (code) => {
      if (program !== this.program || this.isStopping) return
      this.isStopping = true
      if (this.setup.has('closing')) await this.config.close()
      if (code !== 0 && !this.setup.has('orderly')) return this.exit(255)
      this.node.code = code
      this.node.idle()
      this.host.clock.schedule(lingerMs, () => this.exit(code))
    })
    return program
  }
}
