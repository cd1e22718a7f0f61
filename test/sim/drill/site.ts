import { memberServices } from '../../../src/api/grpc/index.js'
import { HealthEndpoints } from '../../../src/api/http/status/health.js'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { program } from '../../../src/base/caller.js'
import { hasCode, messageOf } from '../../../src/base/errors/errors.js'
import type { MemberTuning } from '../../../src/member/environment.js'
import { inProcessPeer } from '../../../src/net/rpc/in-process-peer.js'
import { unbound } from '../../support/bound-store.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Violation } from '../check/violation.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import type { SimulatedMachine } from '../world/machine.js'
import { Settings, type Setup } from './settings.js'

const stepMs = 250
/** How long a quorum may acknowledge no write. */
const outageMs = 20_000
/** An operator who has waited this long is stuck. */
const patienceMs = 150_000

/**
 * A cluster with a supervisor, as its operator sees it: through probes, RPCs and logs. Members go by
 * the names of their machines.
 */
export class Site {
  readonly cluster: SimulatedCluster
  readonly settings: Settings
  /** The members that the supervisor keeps running, unless they are {@link down}. */
  readonly names: Set<string>
  /** Machines that the supervisor also keeps running, although they are no longer members. */
  readonly unlisted = new Set<string>()
  readonly down = new Set<string>()
  /** Members that may count towards the quorum until their change returns. */
  readonly changing = new Set<string>()
  /** The voters that have their data. A member that is joining or leaving does not count. */
  readonly intact = new Set<string>()
  /** Passed to every member that starts from now on, after its settings. */
  readonly flags: string[]
  /** Flags that were meant for one start, and that the supervisor still passes. */
  readonly leftovers = new Map<string, string[]>()
  readonly below: (bound: number) => number
  readonly note: (line: string) => void
  /** The errors and hints that each machine has printed since it last lost its volume. */
  readonly advice = new Map<string, Set<string>>()
  /** Whether a member was removed for good while it or another was down, so that its partitions may not have moved first. */
  hasDroppedReplicas = false
  /** The name of what complicates each total loss. */
  hazard: string | undefined
  /** The IDs of clusters that wrote to the backup after another had taken their place. */
  readonly abandonedIds = new Set<string>()
  tuning: MemberTuning = { storage: { segmentBytes: 1 << 15 } }
  onLaunch: (machine: SimulatedMachine) => void = () => {}
  onStep = () => {}
  /** When the newest acknowledged put was sent, or 0 before the workload starts. */
  servedMs = 0
  #noQuorumMs = 0
  #lastRiskMs = 0
  readonly #linesRead = new Map<string, number>()

  constructor(seed: number, setup: Setup, note: (line: string) => void) {
    this.below = seededRandom(seed ^ 0x2545f491).below
    this.flags = [`--engine=${this.pick(['level', 'memory'])}`]
    this.names = new Set(setup.machines)
    this.settings = new Settings(setup)
    this.cluster = new SimulatedCluster({ seed })
    this.note = (line) => note(`${Math.floor(this.cluster.clock.nowMs())} ${line}`)
  }

  /** Whether a majority of the members is intact and has not failed. */
  get hasQuorum(): boolean {
    const { names, changing, intact, down } = this
    const running = [...names].filter((name) => intact.has(name) && !down.has(name))
    return 2 * running.length > new Set([...names, ...changing]).size
  }

  /** Sometimes kills a member other than `spared` in the next seconds. Its supervisor is slow. */
  risk(spared?: string): void {
    const others = [...this.names].filter((name) => name !== spared)
    if (others.length === 0 || this.below(3) > 0) return
    const name = this.pick(others)
    const { clock } = this.cluster
    const delayMs = this.below(2) * this.below(8000)
    this.#lastRiskMs = Math.max(this.#lastRiskMs, clock.nowMs() + delayMs)
    clock.schedule(delayMs, () => this.#fail(name))
  }

  /** Waits until no failure is pending and every member is ready, for requests that cannot be repeated. */
  async settle(): Promise<void> {
    await this.wait(this.#lastRiskMs - this.cluster.clock.nowMs())
    for (const name of this.names) await this.ready(name)
  }

  /** Kills a member and discards its volume. Its supervisor gives up on it. */
  discard(name: string): void {
    for (const set of [this.names, this.unlisted, this.down]) set.delete(name)
    this.loseVolume(name)
  }

  /** The supervisor restarts the member on an empty volume. */
  loseVolume(name: string): void {
    this.intact.delete(name)
    this.cluster.wipeDisk(name)
    this.cluster.machine(name).failure = undefined
    this.#readLog(name)
    this.advice.delete(name)
  }

  flagsOf(name: string): string[] {
    return [...this.settings.of(name), ...this.flags]
  }

  /** Starts a process, with additional flags for this start only. */
  launch(name: string, ...once: string[]): void {
    const machine = this.cluster.machine(name)
    this.onLaunch(machine)
    machine.start([...this.flagsOf(name), ...once], { tuning: this.tuning })
  }

  recommends(name: string, command: string): boolean {
    return [...(this.advice.get(name) ?? [])].some((text) => text.includes(command))
  }

  pick<T>(choices: Iterable<T>): T {
    const all = [...choices]
    return all[this.below(all.length)]
  }

  /** @throws if the member does not serve clients */
  servicesOf(name = this.pick(this.names)) {
    const { port } = this.cluster.machine(name)
    if (port === undefined) throw new Error(`${name} is not serving`)
    return port.services
  }

  /** Runs an RPC's handler on any member. */
  async call({ path, request }, fields: object) {
    const { store, topics, statuses } = this.servicesOf()
    const versions = { api: '3.7.1', storage: '3.7.0' }
    const options = {
      store: unbound(store),
      topics: unbound(topics),
      statuses,
      versions,
      clock: this.cluster.clock,
    }
    const { routes } = memberServices({ ...options, electionTimeoutMs: 1000 })
    const context = { caller: program, peer: inProcessPeer, signal: new CancelSource() }
    return routes.find(({ method }) => method.path === path).unary(request.create(fields), context)
  }

  /** Waits until a voter passes `/readyz`. */
  ready(name: string): Promise<void> {
    return this.retry(`${name} becomes ready`, () => this.checkReady(name))
  }

  /** @throws unless the member passes `/readyz` */
  async checkReady(name: string): Promise<void> {
    const { store, work } = this.servicesOf(name)
    const respondText = (status: number, text: string) => {
      if (status !== 200) throw new Error(text)
    }
    const health = new HealthEndpoints(unbound(store), work)
    await health.checks({ respondText }, 'readyz', undefined, new URLSearchParams())
    this.intact.add(name)
  }

  async wait(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += stepMs) await this.step()
  }

  /** Repeats `attempt` until it succeeds. One that a crash leaves unanswered is given up. */
  async retry<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const { clock } = this.cluster
    let problem: unknown = 'no response'
    for (const endMs = clock.nowMs() + patienceMs; clock.nowMs() < endMs; ) {
      let outcome: PromiseSettledResult<T> | undefined
      void Promise.allSettled([attempt()]).then(([settled]) => {
        outcome = settled
      })
      for (let ms = 0; outcome === undefined && ms < 20_000; ms += stepMs) await this.step()
      if (outcome?.status === 'fulfilled') return outcome.value
      problem = outcome?.reason ?? problem
    }
    throw new Violation(`the operator is stuck waiting until ${what}: ${messageOf(problem)}`)
  }

  async step(): Promise<void> {
    for (const name of [...this.names, ...this.unlisted]) {
      this.#readLog(name)
      if (!this.down.has(name)) this.#supervise(name)
    }
    this.#checkAvailability()
    this.onStep()
    await this.cluster.advance(stepMs)
  }

  #supervise(name: string): void {
    const { process, failure } = this.cluster.machine(name)
    if (process !== undefined) return
    if (failure !== undefined) {
      const isExpected =
        hasCode(failure, 'data-lost', 'member-removed') ||
        /^cannot join a cluster|timed out asking member|run: metastore member add|has been chosen to recover/.test(
          failure.message,
        )
      if (!isExpected) throw new Violation(`${name} failed: ${failure.stack}`)
      this.#advise(name, `had exited: ${failure.message}`)
    }
    this.launch(name, ...(this.leftovers.get(name) ?? []))
  }

  #readLog(name: string): void {
    const lines = this.cluster.logs(name)
    for (const { message, fields } of lines.slice(this.#linesRead.get(name))) {
      if (fields.decision && fields.reason)
        this.note(`${name} decides to ${fields.decision}: ${fields.reason}`)
      if (fields.hint) this.#advise(name, `logs: ${message}; ${fields.hint}`)
    }
    this.#linesRead.set(name, lines.length)
  }

  #advise(name: string, text: string): void {
    const known = this.advice.get(name) ?? new Set()
    if (!known.has(text)) this.note(`${name} ${text}`)
    this.advice.set(name, known.add(text))
  }

  #fail(name: string): void {
    if (this.down.size > 0 || !this.names.has(name)) return
    this.note(`${name} fails`)
    this.down.add(name)
    this.cluster.kill(name, this.pick(['process', 'power']))
    const failedMs = this.cluster.clock.nowMs()
    const restart = () => {
      // If the others can serve, they must do so without it, once the workload has started.
      const awaitsWrite = this.hasQuorum && this.servedMs > 0 && this.servedMs <= failedMs
      if (awaitsWrite) this.cluster.clock.schedule(stepMs, restart)
      else if (this.down.delete(name)) this.note(`${name} returns`)
    }
    this.cluster.clock.schedule(this.below(2) * this.below(15_000), restart)
  }

  #checkAvailability(): void {
    const nowMs = this.cluster.clock.nowMs()
    if (!this.hasQuorum || this.servedMs === 0) this.#noQuorumMs = nowMs
    if (nowMs - Math.max(this.#noQuorumMs, this.servedMs) < outageMs) return
    const running = [...this.intact].filter((name) => !this.down.has(name))
    throw new Violation(`${running} are a quorum of ${[...this.names]}, but acknowledge no write`)
  }
}
