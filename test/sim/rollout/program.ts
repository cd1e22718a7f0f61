import type { Random } from '../../../src/base/random.js'
import type { Environment, Program } from '../../../src/settings/run/supervisor.js'
import type { SimulatedProcess } from '../world/process.js'
import type { Ledger, Life, Run } from './ledger.js'
import { behaviourOf, idOf, keys, soloMs } from './values.js'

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
  private release = () => {}

  constructor(
    environment: Environment,
    life: Life,
    private readonly ledger: Ledger,
    private readonly process: SimulatedProcess,
    private readonly random: Random,
    killContainer: () => void,
  ) {
    const { setup, nowMs } = ledger
    const values = Object.fromEntries(keys.map((key) => [key, environment.get(key.toUpperCase())]))
    const behaviour = behaviourOf(values, life.pod.version)
    const times = { startMs: nowMs(), readyMs: Infinity, sickMs: Infinity, endMs: Infinity }
    const run: Run = { life, values, id: idOf(values), behaviour, failedProbes: [], ...times }
    this.run = run
    for (const { runs } of [ledger, life.pod, life]) runs.push(run)
    this.exited = new Promise((resolve) => {
      this.exit = resolve
    })
    const after = (delayMs: number, act: () => unknown) =>
      process.schedule(delayMs, () => run.ending === undefined && act())
    const startMs = setup.startMs - random.below(500)
    const lifeMs = { crash: startMs, soon: startMs + 2000, late: setup.lateMs }[behaviour]
    if (lifeMs !== undefined) after(lifeMs, () => this.end('exited', setup.failureCode))
    if (behaviour === 'crash' || behaviour === 'hang') return
    after(startMs, () => {
      const outage = ledger.outageFor(values)
      if (outage && (setup.has('needy') || (outage.spares && !setup.has('ready'))))
        return this.end('starved', setup.failureCode)
      run.readyMs = nowMs()
      this.release = ledger.lock.request(() => {
        if (behaviour === 'solo') after(soloMs, () => this.end('exited', setup.failureCode))
      })
    })
    if (behaviour === 'oom') after(setup.strikeMs, killContainer)
    if (behaviour === 'sick') after(setup.strikeMs, () => Object.assign(run, { sickMs: nowMs() }))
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
    this.ledger.disturb('ailment', this.run.life.pod, durationMs)
    this.ailsUntilMs = this.ledger.nowMs() + durationMs
  }

  passesProbe(): boolean {
    const { ledger, run } = this
    const nowMs = ledger.nowMs()
    const isBlip = nowMs >= this.blipMs
    if (isBlip) this.blipMs = Infinity
    const isAiling = isBlip || nowMs < this.ailsUntilMs || ledger.outageFor(run.values)
    const passes = this.isServing && !isAiling
    if (passes) run.passedMs ??= nowMs
    else if (run.readyMs < Infinity) run.failedProbes.push(nowMs)
    return passes
  }

  /** Exits with 0, if it has been ready with good values. Only a declared job may. */
  finish(): void {
    const ending = this.ledger.setup.has('job') ? 'finished' : 'killed'
    if (this.isServing && this.ledger.hasWorked(this.run)) this.end(ending, 0)
  }

  /** It stops serving at once. Only the first cause counts. */
  end(ending: Run['ending'], code?: number): void {
    if (this.run.ending === undefined)
      Object.assign(this.run, { ending, endMs: this.ledger.nowMs() })
    this.release()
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
