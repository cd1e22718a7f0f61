import type { RunCounts } from './cluster-run.js'
import { type Outcome, replayCommand, type Simulation } from './simulation.js'

const reportEveryMs = 10_000

/** Reports each seed as it completes, and the totals at the end. */
export class Summary {
  readonly failed: number[] = []
  private done = 0
  private readonly beganMs = Date.now()
  private reportedMs = Date.now()
  private readonly sums = new Map<keyof RunCounts, number>()
  private readonly kinds = new Map<string, number>()

  constructor(private readonly simulation: Simulation) {}

  add(seed: number, { failure, counts, kinds = [] }: Outcome): void {
    this.done++
    for (const kind of kinds) this.kinds.set(kind, (this.kinds.get(kind) ?? 0) + 1)
    for (const [name, figure] of Object.entries(counts ?? {}) as [keyof RunCounts, number][]) {
      this.sums.set(name, (this.sums.get(name) ?? 0) + figure)
    }
    if (failure !== undefined) {
      this.failed.push(seed)
      process.stdout.write(`seed ${seed}: ${failure}\n`)
      this.printReplay(seed)
    }
    if (Date.now() - this.reportedMs < reportEveryMs) return
    this.reportedMs = Date.now()
    process.stderr.write(`${this.done} seeds, ${this.failed.length} failed\n`)
  }

  print(): void {
    const seconds = (Date.now() - this.beganMs) / 1000
    const perMinute = Math.round((this.done * 60) / seconds)
    process.stdout.write(
      `${this.done} seeds, ${this.failed.length} failed; ${seconds.toFixed(0)} s, ${perMinute} runs per minute\n`,
    )
    if (this.sums.size > 0) this.printCounts()
    for (const [kind, seeds] of [...this.kinds].sort()) process.stdout.write(`${kind}: ${seeds}\n`)
    // CI shows the end of the output, and a failure may be an hour old.
    for (const seed of this.failed) this.printReplay(seed)
  }

  private printReplay(seed: number): void {
    process.stdout.write(`  replay: ${replayCommand(this.simulation, seed)}\n`)
  }

  private printCounts(): void {
    const sum = (name: keyof RunCounts) => (this.sums.get(name) ?? 0).toLocaleString('en')
    const simulated = Math.round((this.sums.get('simulatedMs') ?? 0) / 60_000)
    process.stdout.write(
      [
        `${simulated} minutes simulated, ${sum('operations')} requests, ${sum('answered')} responses`,
        `${sum('revisions')} revisions, ${sum('watchEvents')} events watched, ${sum('hashesCompared')} hashes compared`,
        `${sum('elections')} elections, ${sum('lives')} member starts, ${sum('snapshots')} snapshots sent`,
        `${sum('leasesExpired')} leases expired, ${sum('denied')} requests denied, ${sum('membersChanged')} membership changes`,
        `${sum('backups')} backups saved, ${sum('infosChecked')} revision infos checked, ${sum('rollbacks')} rollbacks`,
        `${sum('restores')} restores from continuous backups, ${sum('gaps')} gaps reported`,
        ...(this.simulation.rules
          ? [
              `${sum('validated')} writes under a schema, ${sum('invalid')} rejected as invalid, ${sum('conflicts')} races lost`,
              `${sum('withinQuota')} writes within a quota, ${sum('overQuota')} rejected as over it`,
            ]
          : []),
        '',
      ].join('\n'),
    )
  }
}
