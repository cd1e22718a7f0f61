import type { RunCounts } from './cluster-run.js'
import type { SeedResult } from './run-seed.js'

const reportEveryMs = 10_000

/** Reports each seed as it completes, and the totals at the end. */
export class Summary {
  failed = 0
  private done = 0
  private readonly beganMs = Date.now()
  private reportedMs = Date.now()
  private readonly sums = new Map<keyof RunCounts, number>()

  constructor(
    private readonly count: number,
    private readonly members: number | undefined,
  ) {}

  add({ seed, failure, counts, kind }: SeedResult): void {
    this.done++
    for (const [name, figure] of Object.entries(counts) as [keyof RunCounts, number][]) {
      this.sums.set(name, (this.sums.get(name) ?? 0) + figure)
    }
    if (failure !== undefined) {
      this.failed++
      const members = this.members === undefined ? '' : ` --members ${this.members}`
      process.stdout.write(
        `seed ${seed}: ${failure}\n  ${kind}\n  replay: npm run sim -- --seed ${seed}${members}\n`,
      )
    }
    if (Date.now() - this.reportedMs < reportEveryMs) return
    this.reportedMs = Date.now()
    process.stderr.write(`${this.done} of ${this.count} seeds, ${this.failed} failed\n`)
  }

  print(): void {
    const seconds = (Date.now() - this.beganMs) / 1000
    const perMinute = Math.round((this.done * 60) / seconds)
    const sum = (name: keyof RunCounts) => (this.sums.get(name) ?? 0).toLocaleString('en')
    const simulated = Math.round((this.sums.get('simulatedMs') ?? 0) / 60_000)
    process.stdout.write(
      [
        `${this.done} seeds, ${this.failed} failed; ${seconds.toFixed(0)} s, ${perMinute} runs per minute`,
        `${simulated} minutes simulated, ${sum('operations')} requests, ${sum('answered')} responses`,
        `${sum('revisions')} revisions, ${sum('watchEvents')} events watched, ${sum('hashesCompared')} hashes compared`,
        `${sum('elections')} elections, ${sum('lives')} member starts, ${sum('snapshots')} snapshots sent`,
        `${sum('leasesExpired')} leases expired, ${sum('denied')} requests denied, ${sum('membersChanged')} membership changes`,
        `${sum('backups')} backups saved, ${sum('infosChecked')} revision infos checked, ${sum('rollbacks')} rollbacks`,
        `${sum('restores')} restores from continuous backups, ${sum('gaps')} gaps reported`,
        '',
      ].join('\n'),
    )
  }
}
