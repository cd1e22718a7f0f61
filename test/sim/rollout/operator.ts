import { messageOf } from '../../../src/base/errors/errors.js'
import {
  checkInstances,
  type InstancesRequest,
} from '../../../src/cli/commands/instances/check-instances.js'
import { SimulatedProcess } from '../world/process.js'
import { Connection } from './connection.js'
import type { Fleet } from './fleet.js'
import { checkDeploy, checkPassedWait } from './guarantee.js'
import { type Change, type Life, type Period, seconds } from './ledger.js'
import type { Pod } from './pod.js'
import type { User } from './server.js'
import { badKeys, type Kind, prefixOf, reportPrefix, unleasedIdOf } from './values.js'
import { checkUndo } from './verdict-rules.js'

/** Runs the commands of a deploy, and checks that the fleet gets on once the faults have stopped. */
export class Operator {
  /** The waits that run beside the steps. */
  private readonly background = new Set<Promise<unknown>>()

  constructor(private readonly fleet: Fleet) {}

  /** Runs `instances --wait --expect SIZE`. */
  async wait(timeoutMs: number, undoOnReject = false, own?: Change) {
    const { ledger, setup, pods, clock } = this.fleet
    const change = own && { revision: own.revision, prefix: prefixOf('a') }
    const wait = { timeoutMs, expected: pods.length, undoOnReject, change }
    const fromMs = clock.nowMs()
    const result = await this.instances(setup.has('restricted') ? 'restricted' : 'root', { wait })
    const toMs = clock.nowMs()
    if (own) checkDeploy(ledger, own, result.exitCode, result.text)
    else if (result.exitCode === 0) checkPassedWait(ledger, { fromMs, toMs }, result.text)
    if (result.hasWritten) checkUndo(ledger, fromMs, result.text)
    return { ...result, durationMs: toMs - fromMs }
  }

  async deploy(kind: Kind): Promise<void> {
    const { fleet } = this
    const revision = await fleet.write({ a: kind })
    await fleet.clock.until(() => fleet.ledger.stored.revision >= revision)
    this.startWait(
      false,
      fleet.ledger.changes.find((each) => each.revision === revision),
    )
  }

  startWait(undoOnReject: boolean, own?: Change): void {
    const waiting = this.wait(2 * this.fleet.setup.rolloutMs + 10_000, undoOnReject, own)
    this.background.add(waiting)
    void waiting.then(() => this.background.delete(waiting))
  }

  retry(): Promise<void> {
    return this.intervene(this.fleet.ledger.retries, { retry: true })
  }

  promote(): Promise<void> {
    return this.intervene(this.fleet.ledger.promotions, { promote: true })
  }

  /** Lets the last change run its course, or follows it with a good one, or both. */
  async finish(): Promise<void> {
    const { fleet } = this
    const { ledger, clock, random } = fleet
    await fleet.until(() => ledger.disturbancesIn(clock.nowMs(), Infinity).length === 0, Infinity)
    // The store postpones an expiry for as long as it is down.
    await fleet.until(() => ledger.stored.values.l === undefined, 80_000)
    const bad = () => badKeys(ledger.stored.values, fleet.version)
    if (bad().length === 0) await this.expectArrival()
    else if (random.below(2) === 0) await this.expectService()
    await fleet.until(() => this.background.size === 0, Infinity)
    if (bad().length > 0 || !this.hasArrived() || random.below(8) === 0) {
      fleet.note('the operator writes a good change')
      const correct = (key: string) =>
        key !== 'n' ? 'good' : fleet.version === 3 ? 'next' : undefined
      await fleet.write(Object.fromEntries(['a', ...bad()].map((key) => [key, correct(key)])))
      await this.expectArrival()
    }
    if (ledger.violations.size > 0) return
    const isNode = fleet.setup.has('node')
    // A wait rightly fails for the report of a process that has failed, or whose exit went unannounced.
    const isSuspect = ({ pod, toMs, runs, reports, signals }: Life) =>
      (toMs < Infinity || signals.length > 0) &&
      reports.at(-1)?.toMs === Infinity &&
      (runs.some((run) => !ledger.hasWorked(run)) ||
        ledger.wasOffline(pod, toMs - 2000, toMs) ||
        // A Node service has no signal handler until its configuration is loaded.
        signals.some(({ signal }) => signal === 'SIGKILL' || (isNode && runs.length === 0)))
    // It also fails for a start that is overdue, which is probed every 5 s until it is ready.
    const isRecovering = ({ program }: Pod) =>
      program?.run.failedProbes.at(-1) > clock.nowMs() - fleet.setup.minReadyMs - 11_000
    const isCalm = () =>
      ![...ledger.lives.values()].some(isSuspect) && !fleet.pods.some(isRecovering)
    await fleet.until(isCalm, 60_000)
    const { exitCode, text } = await clock.complete(this.wait(50_000))
    if (exitCode !== 0) return ledger.violate('liveness, the last wait fails', text)
    const again = await clock.complete(this.wait(50_000))
    if (again.exitCode !== 0 || again.durationMs > 1000)
      ledger.violate('liveness, a wait with nothing changed takes time', again.text)
  }

  /** Good values become stable and reach everyone. A halt needs a retry, and ./verdict-rules.ts a cause for it. */
  private async expectArrival(): Promise<void> {
    const { fleet } = this
    const { ledger } = fleet
    const { id, values } = ledger.stored
    const isHalted = () => {
      const { change, stage } = ledger.record?.trial ?? {}
      // A pause ends once the fleet is healthy, which it cannot be with bad stable values.
      return (
        change &&
        unleasedIdOf(change.values) === unleasedIdOf(values) &&
        (stage === 'halted' || (stage === 'paused' && this.lacksGoodStable()))
      )
    }
    for (let retries = 0; retries <= 2; retries++) {
      await fleet.until(
        () => this.hasArrived() || isHalted() || ledger.stored.id !== id,
        this.patienceMs,
      )
      if (this.hasArrived() || ledger.stored.id !== id) return
      if (!isHalted()) break
      await this.retry()
    }
    ledger.violate('liveness, a good change never arrives', this.describe())
  }

  /** Bad values leave no instance down, unless the stable ones are bad too. One that cannot get those names the remedy. */
  private async expectService(): Promise<void> {
    const { fleet } = this
    const { ledger, clock } = fleet
    const isTold = ({ record, program }: Pod) =>
      !program &&
      ledger.wasStableCompacted(clock.nowMs(), clock.nowMs()) &&
      ledger.lives
        .values()
        .some(({ pod, log }) => pod === record && log.some((line) => /--retry/.test(line)))
    const works = ({ isServing, program }: Pod) =>
      isServing && ['good', 'solo'].includes(program.run.behaviour)
    const isOver = () =>
      fleet.pods.every((pod) => works(pod) || isTold(pod)) &&
      ledger.stored.atMs < clock.nowMs() - 2000 &&
      !['baking', 'spreading', 'checking'].includes(ledger.record?.trial?.stage)
    if (!(await fleet.until(() => isOver() || this.lacksGoodStable(), this.patienceMs)))
      ledger.violate('liveness, a bad change keeps an instance down', this.describe())
  }

  /** Enough for four trials that time out, and for the longest pause between two. */
  private get patienceMs(): number {
    return 4 * (this.fleet.setup.rolloutMs + 60_000) + 400_000
  }

  private lacksGoodStable(): boolean {
    const { ledger, version } = this.fleet
    return !ledger.record || badKeys(ledger.stable.values, version).length > 0
  }

  private hasArrived(): boolean {
    const { pods, ledger } = this.fleet
    const { id } = ledger.stored
    const hasIt = ({ isServing, program }) => isServing && program.run.id === id
    return ledger.record?.stable.id === id && !ledger.record.trial && pods.every(hasIt)
  }

  private describe(): string {
    const { ledger, pods, clock } = this.fleet
    const stage = ledger.record?.trial?.stage ?? 'absent'
    const running = pods.map(({ record, program }) => `${record.name} "${program?.run.id}"`)
    return `at ${seconds(clock.nowMs())}, "${ledger.stored.id}" is stored, "${ledger.stable.id}" stable, the trial ${stage}; ${running}`
  }

  private async intervene(log: Period[], request: Partial<InstancesRequest>): Promise<void> {
    const { clock } = this.fleet
    const period = { fromMs: clock.nowMs(), toMs: Infinity }
    log.push(period)
    await clock.complete(this.instances('root', request), 180_000)
    period.toMs = clock.nowMs()
  }

  private async instances(user: User, request: Partial<InstancesRequest>) {
    const { fleet } = this
    const process = new SimulatedProcess(fleet.clock, ++fleet.processes)
    const connection = new Connection(fleet.server, process, user)
    const checking = checkInstances(connection, process, { prefix: reportPrefix, ...request })
    const { lines, problems, exitCode } = await checking.catch((error) => {
      if (error instanceof TypeError) fleet.ledger.violate('instances throws', error.stack)
      return { lines: [], problems: [messageOf(error)], exitCode: 1 }
    })
    process.end()
    connection.close()
    const text = [...lines, ...problems].join('\n')
    fleet.note(`instances exits with ${exitCode}:\n${text}`)
    return { exitCode, text, hasWritten: connection.hasWritten }
  }
}
