import { memberServices } from '../../../src/api/grpc/index.js'
import { HealthEndpoints } from '../../../src/api/http/health.js'
import { program } from '../../../src/base/caller.js'
import { CancelSource } from '../../../src/base/cancel-signal.js'
import { hasCode, messageOf } from '../../../src/base/errors/errors.js'
import { inProcessPeer } from '../../../src/net/rpc/in-process-peer.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Violation } from '../check/violation.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { clusterFlags } from '../world/machine.js'

const stepMs = 250
/** An operator who has waited this long is stuck. */
const patienceMs = 150_000
/** As in the files in `deploy/`. */
const flags = ['--auto-replace', '--auto-replace-after=5s']

/** A cluster with a supervisor, as its operator sees it: through probes and RPCs. */
export class Site {
  readonly cluster: SimulatedCluster
  /** The members that the supervisor keeps running, unless they are {@link down}. */
  readonly names = new Set(['a', 'b', 'c'])
  readonly down = new Set<string>()
  readonly below: (bound: number) => number
  readonly note: (line: string) => void
  onStep = () => {}

  constructor(seed: number, note: (line: string) => void) {
    this.below = seededRandom(seed ^ 0x2545f491).below
    const engine = `--engine=${this.pick(['level', 'memory'])}`
    this.cluster = new SimulatedCluster({ flags: [engine, ...flags], seed })
    this.note = (line) => note(`${this.cluster.clock.nowMs()} ${line}`)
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
    const options = { store, topics, statuses, versions, clock: this.cluster.clock }
    const { routes } = memberServices({ ...options, electionTimeoutMs: 1000 })
    const context = { caller: program, peer: inProcessPeer, signal: new CancelSource() }
    return routes.find(({ method }) => method.path === path).unary(request.create(fields), context)
  }

  /** Waits for `/readyz`. */
  ready(name: string): Promise<void> {
    return this.retry(`${name} becomes ready`, async () => {
      const { store, work } = this.servicesOf(name)
      const respondText = (status: number, text: string) => {
        if (status !== 200) throw new Error(text)
      }
      const health = new HealthEndpoints(store, work)
      await health.checks({ respondText }, 'readyz', undefined, new URLSearchParams())
    })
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
    for (const name of this.names) if (!this.down.has(name)) this.#supervise(name)
    this.onStep()
    await this.cluster.advance(stepMs)
  }

  #supervise(name: string): void {
    const { process, failure } = this.cluster.machine(name)
    if (process !== undefined) return
    if (failure !== undefined) {
      const isExpected =
        hasCode(failure, 'data-lost', 'member-removed') ||
        /^cannot join a cluster|timed out asking member/.test(failure.message)
      if (!isExpected) throw new Violation(`${name} failed: ${failure.stack}`)
      this.note(`${name} had exited: ${failure.message}`)
    }
    // Initial members keep their flags, from which their IDs follow.
    this.cluster.launch(name, name.length === 1 ? [] : clusterFlags(name, [...this.names]))
  }
}
