import { parse } from 'yaml'
import { hasCode, messageOf } from '../../../src/base/errors/errors.js'
import { parseMember } from '../../../src/cli/commands/setup/cluster-plan.js'
import { configFileText } from '../../../src/cli/commands/setup/folder-contents.js'
import type { MemberTuning } from '../../../src/member/environment.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Violation } from '../check/violation.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { dataDirectory, type SimulatedMachine } from '../world/machine.js'
import { readyz } from '../world/readyz.js'

const stepMs = 250
/** How long a quorum may acknowledge no write. */
const outageMs = 20_000
/** A client that has waited this long is stuck. */
const patienceMs = 150_000

/** Three members with `init`'s settings, and a supervisor that restarts them. */
export class Site {
  readonly cluster: SimulatedCluster
  readonly names = ['a', 'b', 'c']
  /** The members that the supervisor leaves stopped. */
  readonly down = new Set<string>()
  /** The voters that have their data. */
  readonly intact = new Set<string>()
  /** Passed to every member, after its settings. */
  readonly flags: string[] = []
  readonly below: (bound: number) => number
  readonly note: (line: string) => void
  tuning: MemberTuning = {}
  onLaunch: (machine: SimulatedMachine) => void = () => {}
  onStep = () => {}
  /** When the newest acknowledged put was sent, or 0 while there is no traffic. */
  servedMs = 0
  #noQuorumMs = 0

  constructor(seed: number, note: (line: string) => void) {
    this.below = seededRandom(seed ^ 0x2545f491).below
    this.cluster = new SimulatedCluster({ seed })
    this.note = (line) => note(`${Math.floor(this.cluster.clock.nowMs())} ${line}`)
  }

  /** Waits until every member is ready. */
  async settle(): Promise<void> {
    for (const name of this.names) await this.ready(name)
  }

  /** The supervisor restarts the member on an empty volume. */
  loseVolume(name: string): void {
    this.intact.delete(name)
    this.cluster.wipeDisk(name)
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]
  }

  /** @throws if the member does not serve clients */
  servicesOf(name = this.pick(this.names)) {
    const { port } = this.cluster.machine(name)
    if (port === undefined) throw new Error(`${name} is not serving`)
    return port.services
  }

  /** Waits until a member passes `/readyz`. */
  async ready(name: string): Promise<void> {
    await this.retry(`${name} becomes ready`, async () => {
      const body = await readyz(this.cluster.machine(name))
      if (body !== 'ok') throw new Error(body)
    })
    this.intact.add(name)
  }

  async wait(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += stepMs) await this.#step()
  }

  /** Repeats `attempt` until it succeeds. One that a crash leaves unanswered is given up. */
  async retry<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const { clock } = this.cluster
    let problem: unknown = 'no response'
    for (const endMs = clock.nowMs() + patienceMs; clock.nowMs() < endMs;) {
      let outcome: PromiseSettledResult<T> | undefined
      void Promise.allSettled([attempt()]).then(([settled]) => {
        outcome = settled
      })
      for (let ms = 0; outcome === undefined && ms < 20_000; ms += stepMs) await this.#step()
      if (outcome?.status === 'fulfilled') return outcome.value
      problem = outcome?.reason ?? problem
    }
    throw new Violation(`stuck waiting until ${what}: ${messageOf(problem)}`)
  }

  async #step(): Promise<void> {
    for (const name of this.names) if (!this.down.has(name)) this.#supervise(name)
    this.#checkAvailability()
    this.onStep()
    await this.cluster.advance(stepMs)
  }

  #supervise(name: string): void {
    const machine = this.cluster.machine(name)
    const { process, failure } = machine
    if (process !== undefined) return
    if (failure !== undefined) {
      const isExpected =
        hasCode(failure, 'data-lost', 'member-removed') ||
        /^cannot join a cluster|timed out asking member/.test(failure.message)
      if (!isExpected) throw new Violation(`${name} failed: ${failure.stack}`)
      this.note(`${name} had exited: ${failure.message}`)
    }
    this.onLaunch(machine)
    machine.start([...initFlags(name, this.names), ...this.flags], { tuning: this.tuning })
  }

  #checkAvailability(): void {
    const nowMs = this.cluster.clock.nowMs()
    const running = [...this.intact].filter((name) => !this.down.has(name))
    if (2 * running.length < this.names.length || this.servedMs === 0) this.#noQuorumMs = nowMs
    if (nowMs - Math.max(this.#noQuorumMs, this.servedMs) < outageMs) return
    throw new Violation(`${running} are a quorum, but acknowledge no write`)
  }
}

/** The settings in a member's `metastore.yaml`, except for paths, TLS and `--initial-auth`, which requires it. */
function initFlags(name: string, names: readonly string[]): string[] {
  const members = names.map((each) => parseMember(`${each}=${each}`))
  const plan = { token: 'ageing', members, hasInitialMembers: true, sans: [], backupUrl: bucketUrl }
  const flags = Object.entries(parse(configFileText(plan, members[names.indexOf(name)])))
    .filter(([flag]) => !/^data-dir$|^initial-auth$|-transport-security$|-file$/.test(flag))
    .map(([flag, value]) => `--${flag}=${value}`.replaceAll('https://', 'http://'))
  return [...flags, `--data-dir=${dataDirectory}`]
}
