import { compressInline } from '../../../src/archive/format/index.js'
import { isS3Url } from '../../../src/archive/target/index.js'
import { hasCode } from '../../../src/base/errors/errors.js'
import { isError } from '../../../src/base/runtime/realm.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import type { SchemaChecker } from '../../../src/domain/rules/schema-checker.js'
import type { MemberConfiguration } from '../../../src/member/configuration/index.js'
import type { MemberTuning } from '../../../src/member/environment.js'
import { Member } from '../../../src/member/member.js'
import * as partitions from '../../../src/topics/partitions/index.js'
import { type Bound, withBoundStore } from '../../support/bound-store.js'
import { checkEtcdCannotStart } from '../check/etcd-guard.js'
import type { ClientPort } from './client-port.js'
import { simulatedEnvironment, type World } from './environment.js'
import { dataDirectory, MachineDisk } from './machine-disk.js'
import type { SimulatedPeers } from './peers.js'
import { SimulatedProcess } from './process.js'
import { type LogLine, recordingLogger } from './recording-logger.js'

export { dataDirectory }

/** After a fatal error, the process exits within this time even if it cannot close its member. */
const exitTimeoutMs = 2000

export function peerUrlOf(name: string): string {
  return `http://${name}:2380`
}

/** The flags that place a member on its machine, in a cluster of the named machines. */
export function clusterFlags(name: string, cluster: readonly string[]): string[] {
  return [
    `--name=${name}`,
    `--data-dir=${dataDirectory}`,
    '--listen-peer-urls=http://0.0.0.0:2380',
    `--initial-advertise-peer-urls=${peerUrlOf(name)}`,
    `--initial-cluster=${cluster.map((each) => `${each}=${peerUrlOf(each)}`).join(',')}`,
  ]
}

/** Parsing takes a twentieth of a run that restarts its members often. */
const parsedFlags = new Map<string, MemberConfiguration>()

export function configurationOf(words: readonly string[]): MemberConfiguration {
  const line = words.join(' ')
  const known = parsedFlags.get(line)
  if (known !== undefined) return known
  // Only members are on the simulated network.
  const environment = { ETCD_PEER_PORT_FIREWALLED: 'true' }
  const invocation = readInvocation({ words, environment, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error(`not a server command: ${line}`)
  parsedFlags.set(line, invocation.configuration)
  return invocation.configuration
}

/** Observers of a machine's processes. */
export interface MachineEvents {
  readonly onLog: (line: LogLine) => void
  /** Called when the member starts to serve clients. */
  readonly onServing?: (port: ClientPort, process: SimulatedProcess) => void
  /** Called when the member fails to start or close, hits a fatal error or logs an assertion. */
  readonly onFailure?: (error: Error) => void
  /** Called when the process has stopped, for any reason. */
  readonly onExit?: () => void
}

export interface StartOptions {
  readonly tuning?: MemberTuning | undefined
  readonly openSchemaChecker?: () => SchemaChecker
  /** The speed of the process's clock. Default: 1. */
  readonly clockRate?: number
  /** Returns how far the wall clock is ahead of the true time. */
  readonly dateOffsetMs?: () => number
  readonly nextTurn?: ((process: SimulatedProcess) => Promise<void>) | undefined
}

/** A machine with a disk, which runs a real {@link Member} in one process at a time. */
export class SimulatedMachine {
  /** What its processes have written to `--audit-log`. */
  readonly auditLines: Record<string, unknown>[] = []
  readonly name: string
  disk: MachineDisk
  /** The following four are set as the process starts, and cleared when it exits. */
  process: SimulatedProcess | undefined
  peers: SimulatedPeers | undefined
  port: ClientPort | undefined
  member: Bound<Member> | undefined
  /** Whether a start first creates a missing backup directory, as an operator would. */
  createsBackupDirectory = true
  /** The number of processes started. */
  lives = 0
  /** The first failure of the latest process. */
  failure: Error | undefined
  readonly #world: World
  readonly #events: MachineEvents
  #interrupt = new AbortController()
  #exited: Promise<void> = Promise.resolve()
  #onExit = () => {}

  constructor(world: World, name: string, events: MachineEvents) {
    this.name = name
    this.disk = new MachineDisk(world.clock, world.random)
    this.#world = world
    this.#events = events
  }

  /** Starts a process with the flags of the `metastore` command. */
  start(flags: readonly string[], options: StartOptions = {}): void {
    const configuration = configurationOf(flags)
    const backups = configuration.backups?.directory
    if (this.createsBackupDirectory && backups && !isS3Url(backups)) this.disk.provide(backups)
    const process = this.#spawn(options.clockRate)
    const { signal } = this.#interrupt
    this.#serve(process, configuration, options, signal)
      .catch((error: unknown) => {
        if (error !== signal.reason) this.#fail(process, error)
      })
      .finally(() => this.#exit(process))
  }

  /** Runs an offline command in a process. Returns undefined if that is killed. */
  runCommand<T>(
    command: (environment: ReturnType<typeof simulatedEnvironment>) => Promise<T>,
  ): Promise<T | undefined> {
    const process = this.#spawn()
    const { name, disk } = this
    const logger = recordingLogger((line) => this.#logged(process, line))
    const options = { name, process, disk, logger, onPeers: () => {}, onPort: () => {} }
    const running = command(simulatedEnvironment(this.#world, options))
    return Promise.race([running, this.#exited.then(() => undefined)]).finally(() =>
      this.#exit(process),
    )
  }

  #spawn(clockRate?: number): SimulatedProcess {
    if (this.process !== undefined) throw new Error(`${this.name} is already running`)
    this.lives++
    const { clock, random } = this.#world
    const process = new SimulatedProcess(clock, random.below(1000), clockRate)
    this.process = process
    this.failure = undefined
    this.#interrupt = new AbortController()
    this.#exited = new Promise((resolve) => {
      this.#onExit = resolve
    })
    this.disk.handTo(process)
    return process
  }

  /** Shuts down gracefully, as on SIGTERM. Resolves when the process has exited. */
  stop(): Promise<void> {
    const interrupt = this.#interrupt
    this.process?.run(() => interrupt.abort())
    return this.#exited
  }

  /** Kills the process. A power loss also discards unsynced writes, and closes no connections. */
  kill(how: 'process' | 'power' = 'process'): void {
    if (this.process === undefined) return
    this.process.end()
    void this.peers?.close()
    if (how === 'process' && this.peers !== undefined) this.#world.network.processExited(this.peers)
    this.process = undefined
    this.peers = undefined
    this.port = undefined
    this.member = undefined
    if (how === 'power') this.disk.losePower()
    else this.disk.endProcess()
    const { engine, movedEngines } = this.disk
    for (const each of [engine, ...movedEngines.values()]) each.crash(this.#world.random)
    this.#onExit()
    this.#events.onExit?.()
  }

  /** Kills the process and installs an empty disk. */
  wipeDisk(): void {
    this.kill()
    this.disk = new MachineDisk(this.#world.clock, this.#world.random)
  }

  async #serve(
    process: SimulatedProcess,
    configuration: MemberConfiguration,
    options: StartOptions,
    signal: AbortSignal,
  ): Promise<void> {
    const { nextTurn, openSchemaChecker } = options
    const tuning = {
      ...options.tuning,
      partitions: options.tuning?.partitions ?? partitions,
      archive: { ...options.tuning?.archive, compress: compressInline },
    }
    const environment = simulatedEnvironment(this.#world, {
      name: this.name,
      process,
      disk: this.disk,
      logger: recordingLogger((line) => this.#logged(process, line)),
      dateOffsetMs: options.dateOffsetMs,
      nextTurn: nextTurn && (() => nextTurn(process)),
      onPeers: (peers) => {
        this.peers = peers
      },
      onPort: (port) => {
        checkEtcdCannotStart(this.disk, configuration.dataDirectory)
        this.port = port
        this.#events.onServing?.(port, process)
      },
    })
    let stopped = deferredStop()
    const onFatal = (error: Error) => stopped.resolve(error)
    signal.addEventListener('abort', () => stopped.resolve(undefined))
    let failure: Error | undefined
    const serve = async (member: Member) => {
      if (process.alive) this.member = withBoundStore(member)
      failure = await stopped.promise
      if (failure === undefined) return member.close()
      this.#fail(process, failure)
      await new Promise<void>((resolve) => {
        process.schedule(exitTimeoutMs, resolve)
        member.close().then(resolve, () => resolve())
      })
      if (process.alive) this.member = undefined
      stopped = deferredStop()
      throw failure
    }
    const openAuditOutput = async () => ({
      write: (line: string) => void this.auditLines.push(JSON.parse(line)),
      close: async () => {},
    })
    const readKeySet = async () => '{"keys":[]}'
    const services = { openAuditOutput, openSchemaChecker, readKeySet }
    const whole = { ...environment, ...services, tuning, signal, onFatal }
    await Member.run(configuration, whole, serve).catch((error) =>
      error === failure ? undefined : Promise.reject(error),
    )
  }

  /** Background tasks log an error and retry, which must not hide a failed assertion. */
  #logged(process: SimulatedProcess, line: LogLine): void {
    if (!process.alive) return
    this.#events.onLog(line)
    if (hasCode(line.fields.error, 'invariant-violated')) this.#fail(process, line.fields.error)
  }

  #fail(process: SimulatedProcess, thrown: unknown): void {
    if (!process.alive) return
    const error = isError(thrown) ? thrown : new Error(String(thrown))
    this.failure ??= error
    this.#events.onFailure?.(error)
  }

  #exit(process: SimulatedProcess): void {
    if (this.process === process) this.kill()
  }
}

function deferredStop() {
  let resolve: (failure: Error | undefined) => void
  const promise = new Promise<Error | undefined>((given) => {
    resolve = given
  })
  return { promise, resolve }
}
