import { hasCode, messageOf } from '../../base/errors/errors.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import {
  type BaseManifest,
  type Catalogue,
  describePosition,
  findDamagedSegments,
  latestTimelines,
  type Period,
  planPeriod,
  readCatalogue,
  type Timeline,
  unforkedId,
  verifyBase,
} from '../format/index.js'
import { isTargetUnavailable, type KeyUsage, openObject, type Target } from '../target/index.js'
import { replayPlan } from './replay.js'
import { verifyRecords } from './verify-records.js'
import type { Workspace } from './workspace.js'

export interface VerifyOptions {
  readonly target: Target
  readonly catalogue: Catalogue
  /** Provides a new workspace for each call. */
  readonly withWorkspace: <T>(work: (workspace: Workspace) => Promise<T>) => Promise<T>
  /** Called for everything that prevents a restore, other than the catalogue's own problems. */
  readonly onProblem: (problem: string) => void
  /** Counts snapshots, each with the entries that follow it. `done` can be fractional. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined
  /** Verifies the topic records beside a snapshot, if it has any. */
  readonly checkRecords?: ((snapshot: string) => Promise<unknown>) | undefined
  readonly signal?: AbortSignal | undefined
}

/** What was checked, whether or not it passed. */
export interface Verification {
  readonly periods: number
  readonly snapshots: number
  /** The recorded hashes that matched, including those before a failure. */
  readonly hashes: number
  /** In the order of the key file. Absent if the archive is unencrypted, or counting failed. */
  readonly keys?: readonly KeyUsage[]
}

/**
 * Restores every snapshot and replays every period, carrying on after a problem.
 * @throws only if it is canceled, a key is missing or the target is unreachable
 */
export function verifyArchive(options: VerifyOptions): Promise<Verification> {
  return new Verifier(options).run()
}

class Verifier {
  readonly #options: VerifyOptions
  readonly #periods: readonly Period[]
  readonly #snapshots: number
  #done = 0
  #hashes = 0

  constructor(options: VerifyOptions) {
    const { timelines, snapshots } = options.catalogue
    this.#options = options
    this.#periods = timelines.flatMap(({ periods }) => periods)
    this.#snapshots = this.#periods.reduce((sum, { bases }) => sum + bases.length, snapshots.length)
  }

  async run(): Promise<Verification> {
    const { target, catalogue, onProblem, signal } = this.#options
    this.#advance(0)
    for (const timeline of catalogue.timelines) {
      const report = (problem: string) => onProblem(`timeline ${timeline.id}: ${problem}`)
      if (timeline.periods.length === 0) report('it has no snapshot, so nothing can be restored')
      for (const { after, before } of timeline.gaps) {
        report(`gap between ${describePosition(after)} and ${describePosition(before)}`)
      }
      for (const period of timeline.periods) await this.#verifyRetained(timeline, period, report)
    }
    for (const id of new Set(catalogue.timelines.map(unforkedId))) {
      const report = (problem: string) => onProblem(`timeline ${id}: ${problem}`)
      await this.#attempt(verifyRecords(target, id, report, signal), report)
    }
    const current = catalogue.current?.timeline
    const latest = latestTimelines(catalogue).map(({ id }) => id)
    if (current !== undefined && latest.length !== 1) {
      const cause =
        latest.length === 0
          ? 'its files are gone'
          : `the latest state may be in ${latest.join(' or ')}`
      onProblem(`the current timeline ${current} cannot be restored automatically: ${cause}`)
    }
    for (const { name } of catalogue.snapshots) {
      await this.#attempt(this.#verifySnapshot(name), (problem) => onProblem(`${name}: ${problem}`))
      this.#advance(1)
    }
    const checked = {
      periods: this.#periods.length,
      snapshots: this.#snapshots,
      hashes: this.#hashes,
    }
    // Last, so that it covers what was written during the replay.
    const usage = target.encryption?.usage({ signal })
    return usage && (await this.#attempt(usage, onProblem))
      ? { ...checked, keys: await usage }
      : checked
  }

  /** Retention can delete the start of a period meanwhile. Then only the rest counts. */
  async #verifyRetained(timeline: Timeline, period: Period, report: Report): Promise<void> {
    const { target, signal } = this.#options
    const done = this.#done
    const hashes = this.#hashes
    const problems: string[] = []
    await this.#verifyPeriod(timeline, period, (problem) => problems.push(problem))
    if (problems.length === 0) return
    const { timelines } = await readCatalogue(target, signal)
    const oldest = timelines.find(({ id }) => id === timeline.id)?.periods[0]?.bases[0]
    const bases = period.bases.filter(({ snapshot }) => snapshot >= (oldest?.snapshot ?? ''))
    if (bases.length === period.bases.length) return problems.forEach(report)
    this.#done = done + period.bases.length - bases.length
    this.#hashes = hashes
    const first = bases[0]?.position
    if (first) await this.#verifyRetained(timeline, { ...period, first, bases }, report)
  }

  /**
   * Replays from each intact base to the next, whose hashes the result must have. That applies each
   * entry once, shows that every base can be restored, and resumes after damage.
   */
  async #verifyPeriod(timeline: Timeline, period: Period, report: Report): Promise<void> {
    const { target, withWorkspace, checkRecords, signal } = this.#options
    const bases: BaseManifest[] = []
    for (const base of period.bases) {
      if (await this.#attempt(verifyBase(target, base, signal), report)) bases.push(base)
      else this.#advance(1)
    }
    for (const { snapshot } of bases) await this.#attempt(checkRecords?.(snapshot), report)
    const failures: string[] = []
    for (const [place, base] of bases.entries()) {
      const through = bases[place + 1]?.position ?? period.last
      const plan = { ...planPeriod(timeline, period), bases: [base], through }
      const onProgress = (done: number, total: number) =>
        this.#options.onProgress?.(this.#done + done / total, this.#snapshots)
      const onHashMatched = () => this.#hashes++
      const replay = withWorkspace((workspace) =>
        replayPlan({ target, workspace, plan, onProgress, onHashMatched, signal }),
      )
      await this.#attempt(replay, (problem) => {
        failures.push(problem)
        report(problem)
      })
      this.#advance(1)
    }
    if (failures.length === 0 && bases.length === period.bases.length) return
    // A replay stops at the first damaged segment.
    const scan = findDamagedSegments(target, timeline, period, signal).then((problems) => {
      for (const problem of problems) {
        if (!failures.some((failure) => failure.includes(problem))) report(problem)
      }
    })
    await this.#attempt(scan, report)
  }

  async #verifySnapshot(name: string): Promise<void> {
    const { target, signal } = this.#options
    try {
      await (await EtcdSnapshot.open(await openObject(target, name, { signal }))).check()
    } catch (error) {
      // Retention may have deleted it since the listing.
      if (!hasCode(error, 'backup-not-found')) throw error
    }
  }

  /** Returns whether `work` succeeded. */
  async #attempt(work: Promise<unknown> | undefined, report: Report): Promise<boolean> {
    try {
      await work
      return true
    } catch (error) {
      this.#options.signal?.throwIfAborted()
      if (isTargetUnavailable(error)) throw error
      report(messageOf(error))
      return false
    }
  }

  #advance(snapshots: number): void {
    this.#done += snapshots
    this.#options.onProgress?.(this.#done, this.#snapshots)
  }
}

type Report = (problem: string) => void
