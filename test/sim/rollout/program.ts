import type { Random } from '../../../src/base/random.js'
import type { Environment, Program } from '../../../src/cli/commands/run/supervisor.js'
import type { SimulatedProcess } from '../world/process.js'
import type { Ledger, PodRecord, Run } from './ledger.js'
import { behaviourOf, idOf, keys } from './values.js'

/** The service, which does what its values say and tells the ledger. */
export class SimulatedProgram implements Program {
  readonly hasStarted = true
  readonly hasOrphans = false
  readonly hasUnsignaled = false
  readonly exited: Promise<number>
  readonly run: Run
  private exit: (code: number) => void
  /** When the next probe fails although the program serves. */
  private blipMs = Infinity
  private ailsUntilMs = 0

  constructor(
    environment: Environment,
    pod: PodRecord,
    life: Run['life'],
    private readonly ledger: Ledger,
    private readonly process: SimulatedProcess,
    private readonly random: Random,
    killContainer: () => void,
  ) {
    const { setup, nowMs } = ledger
    const values = Object.fromEntries(keys.map((key) => [key, environment.get(key.toUpperCase())]))
    const behaviour = behaviourOf(values, pod.version)
    const times = { startMs: nowMs(), readyMs: Infinity, sickMs: Infinity, endMs: Infinity }
    this.run = { pod, values, id: idOf(values), behaviour, life, ...times }
    for (const { runs } of [ledger, pod]) runs.push(this.run)
    this.exited = new Promise((resolve) => {
      this.exit = resolve
    })
    const startMs = setup.startMs - random.below(500)
    const lifeMs = { crash: startMs, soon: startMs + 2000, late: 45_000 }[behaviour]
    if (lifeMs !== undefined) process.schedule(lifeMs, () => this.end('exited', 1))
    if (behaviour === 'crash' || behaviour === 'hang') return
    process.schedule(startMs, () => {
      if (this.run.ending === undefined) this.run.readyMs = nowMs()
    })
    if (behaviour === 'sick' || behaviour === 'oom')
      process.schedule(setup.strikeMs, () => {
        if (this.run.ending !== undefined) return
        if (behaviour === 'oom') killContainer()
        else this.run.sickMs = nowMs()
      })
    if (setup.probingMs > setup.minReadyMs)
      this.blipMs = nowMs() + startMs + random.below(setup.minReadyMs - 500)
  }

  get isServing(): boolean {
    const { readyMs, sickMs, ending } = this.run
    return readyMs < Infinity && sickMs === Infinity && ending === undefined
  }

  /** Fails one probe, if `--min-ready` is over. */
  blip(): void {
    if (this.ledger.hasWorked(this.run)) this.blipMs = this.ledger.nowMs()
  }

  ail(durationMs: number): void {
    this.ledger.disturb('ailment', this.run.pod, durationMs)
    this.ailsUntilMs = this.ledger.nowMs() + durationMs
  }

  passesProbe(): boolean {
    const nowMs = this.ledger.nowMs()
    if (nowMs < this.ailsUntilMs || this.ledger.lacksDatabase(nowMs)) return false
    if (nowMs >= this.blipMs) {
      this.blipMs = Infinity
      return false
    }
    this.run.hasPassedProbe ||= this.isServing
    return this.isServing
  }

  /** Exits with 0, if it has been ready with good values. */
  finish(): void {
    if (!this.isServing || !this.ledger.hasWorked(this.run)) return
    const { ledger, run } = this
    const nowMs = ledger.nowMs()
    // Its successor is no fault. But as with any stop, an attempt cannot be withdrawn while offline.
    const isLost = ledger.wasOffline(run.pod, nowMs, nowMs) && !ledger.isProven(run, nowMs)
    ledger.disturb(isLost ? 'signal' : 'arrival', run.pod)
    this.end('finished', 0)
  }

  /** It stops serving at once. Only the first cause counts. */
  end(ending: Run['ending'], code?: number): void {
    if (this.run.ending === undefined)
      Object.assign(this.run, { ending, endMs: this.ledger.nowMs() })
    if (code !== undefined) this.exit(code)
  }

  forward(): void {
    this.signal()
  }

  signal(): void {
    this.end('stopped')
    this.process.schedule(this.random.below(300), () => this.exit(143))
  }

  async terminate(): Promise<void> {
    this.signal()
    await this.exited
  }

  terminateDescendants(): void {}

  kill(): void {
    this.end('stopped', 137)
  }
}
