import { asProgram } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { messageOf } from '../../../src/base/errors/errors.js'
import { readUndoPlan } from '../../../src/cli/commands/history/undo-reading.js'
import {
  checkInstances,
  type InstancesRequest,
} from '../../../src/cli/commands/instances/check-instances.js'
import { transferStoreOf } from '../../../src/client/stored-entries.js'
import { prepareAtomicWrite } from '../../../src/transfer/index.js'
import { SimulatedProcess } from '../world/process.js'
import { Connection } from './connection.js'
import type { Fleet } from './fleet.js'
import { hasFailed, leaseMs, provenMs, type Run } from './ledger.js'
import type { User } from './server.js'
import { badKeys, reportPrefix } from './values.js'
import {
  checkBlockedWait,
  checkUndo,
  checkWait,
  isRejection,
  type WaitResult,
} from './wait-rules.js'

/** Runs the commands of a deploy, and does what they print. */
export class Operator {
  /** The waits that run beside the steps. */
  readonly background: Promise<unknown>[] = []

  constructor(private readonly fleet: Fleet) {}

  /** Runs `instances --wait --expect SIZE`. */
  async wait(timeoutMs: number, undoOnReject = false): Promise<WaitResult> {
    const { ledger, setup, pods, clock } = this.fleet
    const wait = { timeoutMs, expected: pods.length, undoOnReject }
    const fromMs = clock.nowMs()
    const user = setup.has('restricted') ? 'restricted' : 'root'
    const result = { ...wait, fromMs, ...(await this.instances(user, { wait })) }
    checkWait(ledger, result)
    return result
  }

  async retry(): Promise<void> {
    const { ledger, clock } = this.fleet
    ledger.retries.push(clock.nowMs())
    await clock.complete(this.instances('root', { retry: true }))
    ledger.retries.push(clock.nowMs())
  }

  /** Runs the undo that the text offers. Returns whether that changed anything. */
  async undo({ text }: WaitResult): Promise<boolean> {
    const { ledger, clock, server } = this.fleet
    const before = ledger.stored
    const undo = /To undo: metastore undo (\d+)/.exec(text)
    const undoing = this.command('root', async (store) => {
      const plan = undo && (await readUndoPlan(store, Number(undo[1])))
      // The operator confirms any overwrite that the command asks about.
      if (plan?.changes.length > 0) {
        await (await prepareAtomicWrite(transferStoreOf(store), plan.changes))()
        checkUndo(ledger, text)
      }
      for (const [, prefix, to] of undo
        ? []
        : text.matchAll(/metastore rollback (\S+) --to (\d+)/g)) {
        const last = ledger.stored
        const request = { ...prefixRange(prefix), targetRevision: Number(to) }
        await server.store.history.rollback(request, asProgram)
        if (ledger.stored !== last) checkUndo(ledger, text)
      }
    })
    await clock.complete(undoing.catch((error) => this.fleet.note(messageOf(error))))
    if (
      undo &&
      ledger.stored === before &&
      !ledger.wasOffline(undefined, clock.nowMs() - 15_000, clock.nowMs())
    )
      ledger.violate('rule 5, the printed undo fails', text)
    return ledger.stored !== before
  }

  /** Once the faults have stopped, brings the fleet to good stored values. */
  async finish(): Promise<void> {
    const { fleet } = this
    const { ledger, clock } = fleet
    await fleet.until(() => !ledger.lacksDatabase(clock.nowMs()), 300_000)
    for (let undos = 0; ; undos++) {
      await fleet.settle()
      const bad = badKeys(ledger.stored.values, fleet.version)
      if (bad.length === 0) break
      const result = await clock.complete(this.wait(50_000), 120_000)
      // A second attempt, or the pause before it, can look like a settled fleet.
      const isTrying = ledger.runs.some(
        ({ id, endMs }) => id === ledger.stored.id && endMs + leaseMs >= result.fromMs,
      )
      if (isTrying && !isRejection(result) && undos === 0) continue
      // Instances that have nothing else keep trying, and may be ready for a while.
      if (fleet.pods.every(({ record }) => ledger.hasFallback(record, clock.nowMs())))
        checkBlockedWait(ledger, result, fleet.version)
      if (undos < 3 && (await this.undo(result))) continue
      fleet.note('the operator corrects the values')
      const correct = (key: string) =>
        key !== 'n' ? 'good' : fleet.version === 3 ? 'next' : undefined
      await fleet.write(Object.fromEntries(bad.map((key) => [key, correct(key)])))
    }
    // If the values failed after they looked ready, only a minute of running disproves that.
    const looksLate = (run: Run): boolean =>
      (!fleet.setup.seesReadiness && hasFailed(run)) ||
      (run.ending === 'killed' &&
        (run.readyMs < Infinity ||
          run.pod.toMs < Infinity ||
          !ledger.hasFallback(run.pod, run.endMs)))
    if (ledger.runs.some((run) => run.id === ledger.stored.id && looksLate(run)))
      await fleet.settle(provenMs)
    // As documented, an instance that exits leaves its rejection behind for 30 s, not counting outages.
    if (ledger.pods.some(({ toMs }) => toMs < Infinity))
      await fleet.until(
        () => ledger.disturbancesIn(clock.nowMs() - 35_000, Infinity).length === 0,
        36_000,
      )
    if (!this.hasArrived()) await this.unblock()
    const result = await this.lastWait()
    if (!this.hasArrived()) ledger.violate('rule 4, a good change never arrives', result.text)
    else if (result.exitCode !== 0) ledger.violate('rule 6, the last wait fails', result.text)
    await clock.complete(Promise.all(this.background), 300_000)
  }

  /** If faults have cut two first minutes short, only a full minute lifts that rejection. */
  private async lastWait(): Promise<WaitResult> {
    const { ledger, clock } = this.fleet
    const result = await clock.complete(this.wait(30_000))
    const isCutShort = result.text.includes('attempts ended before the program had stayed healthy')
    if (!isCutShort || !ledger.mayLookBad(ledger.stored.atMs)) return result
    await this.fleet.settle(provenMs)
    return clock.complete(this.wait(30_000))
  }

  private hasArrived(): boolean {
    const { pods, ledger } = this.fleet
    return pods.every((pod) => pod.isServing && pod.program.run.id === ledger.stored.id)
  }

  /** Good values may be blocked only by what looked like a failure, and only until a retry. */
  private async unblock(): Promise<void> {
    const { fleet } = this
    const { ledger, clock } = fleet
    await fleet.until(() => this.hasArrived(), provenMs)
    await fleet.settle()
    if (this.hasArrived()) return
    const { text } = await clock.complete(this.wait(30_000))
    const { id, atMs } = ledger.stored
    const runs = ledger.runs.filter((run) => run.id === id)
    const failures = runs.filter(hasFailed)
    const lastFaultMs = Math.max(
      ...failures.map(({ endMs }) => endMs),
      ...ledger.disturbances.filter(({ kind }) => kind !== 'arrival').map(({ toMs }) => toMs),
    )
    if (failures.length === 0 && !ledger.mayLookBad(atMs))
      ledger.violate('rule 4, a good change is blocked without cause', text)
    else if (runs.some((run) => run.startMs > lastFaultMs && ledger.servedMs(run) > provenMs))
      ledger.violate('rule 4, a later success does not lift a rejection', text)
    if (!/metastore instances .*--retry/.test(text))
      ledger.violate('rule 4, a blocked wait offers no retry', text)
    await this.retry()
    await fleet.settle()
  }

  private async instances(user: User, request: Partial<InstancesRequest>) {
    const { lines, problems, exitCode } = await this.command(user, (store, clock) =>
      checkInstances(store, clock, { prefix: reportPrefix, ...request }),
    ).catch((error) => ({ lines: [], problems: [messageOf(error)], exitCode: 1 }))
    const text = [...lines, ...problems].join('\n')
    this.fleet.note(`instances exits with ${exitCode}:\n${text}`)
    return { exitCode, text }
  }

  private async command<T>(user: User, work: (store: Connection, clock) => Promise<T>): Promise<T> {
    const process = new SimulatedProcess(this.fleet.clock, ++this.fleet.processes)
    const connection = new Connection(this.fleet.server, process, user)
    try {
      return await work(connection, process)
    } finally {
      process.end()
      connection.close()
    }
  }
}
