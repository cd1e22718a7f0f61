import {
  type ArchivedMember,
  type BaseManifest,
  latestTimelines,
  planRestore,
  probePlan,
  readCatalogue,
  readCurrent,
  unforkedId,
} from '../../archive/format/index.js'
import { restoreSpaceBytes } from '../../archive/replay/restore-space.js'
import type { Target } from '../../archive/target/index.js'
import type { ContinuousBackup } from '../../archive/writer/index.js'
import { startJob } from '../../base/async/jobs.js'
import { hasCode } from '../../base/errors/errors.js'
import { isAt } from '../../base/network/peer-address.js'
import { backoffBoundMs } from '../../base/time/backoff.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { ArchiveFacts } from '../../member/decide/facts.js'
import { startedVotersOf } from '../../member/decide/find-members.js'
import type { OpenedData } from '../../member/open/open-data.js'
import type { AppliedLog } from '../../store/index.js'
import { recordsPathOf } from '../../topics/backup/index.js'
import { keyProblem, keyRetryMs } from './key-check.js'
import { readArchive } from './read-archive.js'

const intervalMs = 30 * 60_000
const retries = { firstMs: 2000, maxMs: 5 * 60_000 }
const keyRetries = { ...retries, maxMs: keyRetryMs }

/**
 * Reports whether the backup would bring the cluster back after the loss of every volume. It plans a
 * restore in the background, so a status request sends nothing to the target.
 */
export class RecoveryCheck {
  readonly #data: OpenedData
  readonly #target: Target
  readonly #backup: ContinuousBackup
  readonly #log: AppliedLog
  /**
   * Whether nothing has checked yet that this cluster's backup can be restored. A new, restored or
   * forced cluster may start a timeline, which is unchecked until the first rehearsal has a result.
   */
  #isUnchecked: boolean
  #archivedVoters: string
  #found: Problem[] = []
  /** The backup's state at the last rehearsal, and when that finished. */
  #checked = { state: '', atMs: 0 }
  /** How many rehearsals in a row have found a problem. */
  #failures = 0
  /** What the last rehearsal would have loaded. */
  #loaded: { readonly base: BaseManifest; readonly recordsBytes: number | undefined } | undefined
  /** A replay passes through the store's largest size since the snapshot, even after a compaction. */
  #peak = { bytes: 0, index: 0 }

  constructor(data: OpenedData, target: Target, backup: ContinuousBackup, log: AppliedLog) {
    const { store, peers } = data
    this.#data = data
    this.#target = target
    this.#backup = backup
    this.#log = log
    const firstRevision = Math.max(1, peers.directory.standing.restoredRevision)
    this.#isUnchecked = store.wasForced || store.recorded.revision <= firstRevision
    this.#archivedVoters = describeVoters(log.membership.members)
  }

  problems(): Problem[] {
    const { configuration, store } = this.#data
    const lacking = configuration.restoreIfEmpty && store.recorded.revision > 1 && this.#lacking()
    const found = this.#found.length > 0 ? this.#found : this.#spaceProblems()
    if (!lacking) return found
    return [...found, problem('backup-behind', `the backup does not have ${lacking} yet`)]
  }

  /** Runs until the signal aborts. Call only once. */
  start(signal: AbortSignal): void {
    const { clock } = this.#data.environment
    const run = () => this.#rehearseIfDue(signal)
    startJob('checking that the backup restores', { clock, signal, run })
  }

  /** Never rejects. */
  async #rehearseIfDue(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#data.environment
    this.#measure()
    const { writing, failing, gaps } = this.#backup.status()
    if (failing || !this.#hasMembership) return
    this.#archivedVoters = describeVoters(this.#log.membership.members)
    const state = `${writing} ${gaps} ${this.#archivedVoters}`
    const healthyMs = this.#spaceProblems().length === 0 ? intervalMs : retries.maxMs
    const backoff = this.#found[0]?.id === 'backup-key' ? keyRetries : retries
    const waitMs = this.#failures === 0 ? healthyMs : backoffBoundMs(backoff, this.#failures - 1)
    if (state === this.#checked.state && clock.nowMs() < this.#checked.atMs + waitMs) return
    const found = await this.#rehearse(signal).catch((error: unknown) => {
      if (this.#failures > 0 && !signal.aborted) logger.warn('cannot restore the backup', { error })
      if (hasCode(error, 'backup-key')) return [keyProblem(this.#data.configuration.name)]
      // The error names paths, and every user may read the status.
      return this.#unrestorable(
        hasCode(error, 'backup-denied')
          ? 'may not read all of the backup'
          : 'would fail to restore the backup',
      )
    })
    this.#failures = found.length === 0 ? 0 : this.#failures + 1
    this.#checked = { state, atMs: clock.nowMs() }
    // A single failure may be a lost request, or a race with the writer.
    if (this.#failures === 1) return
    this.#found = found
    this.#isUnchecked = false
  }

  get #hasMembership(): boolean {
    return this.#backup.status().archivedIndex >= Math.max(1, this.#log.membership.index)
  }

  /** A member that has merely restarted does not know the archive's end either, which is no problem. */
  #lacking(): string | undefined {
    const awaitsBase = this.#backup.origin() && this.#backup.status().archivedIndex === 0
    if (this.#isUnchecked || awaitsBase) return 'a checked snapshot of this cluster'
    if (this.#hasMembership) return undefined
    const hasChanged = describeVoters(this.#log.membership.members) !== this.#archivedVoters
    return hasChanged ? 'the current members' : undefined
  }

  /** @throws what would stop a restore */
  async #rehearse(signal: AbortSignal): Promise<Problem[]> {
    const { restoreIfEmpty } = this.#data.configuration
    const { archivedRevision } = this.#backup.status()
    const written = this.#backup.origin()?.timeline
    if (written === undefined && !restoreIfEmpty) return []
    const { facts, source } = await readArchive(this.#data, this.#target, signal)
    const rivalry = facts.kind === 'unusable' && written && (await this.#rivalry(written, signal))
    if (rivalry) return [rivalry]
    if (facts.kind === 'unusable' || (facts.kind === 'unreachable' && written)) throw facts.error
    // The writer itself reports a timeline that is not the current one.
    if (written && source && !source.timeline.id.startsWith(written)) return []
    const isBehind = source === undefined || source.timeline.end.revision < archivedRevision
    if (isBehind && source?.timeline.unreadable) throw source.timeline.unreadable
    if (isBehind && written) return this.#unrestorable('would not find the latest changes')
    if (restoreIfEmpty && !this.#findsVoters(facts, written !== undefined)) {
      return this.#unrestorable('would not find the current members')
    }
    // The others may have directories of their own, and the member that sees the most restores.
    if (isBehind) {
      this.#loaded = undefined
      return []
    }
    // A restore skips these if it may not read them, and then knows nothing of earlier restores.
    await readCurrent(this.#target, signal)
    await this.#target.list('restores', { signal })
    const plan = planRestore(source.catalogue, { kind: 'latest' }, source.timeline.id)
    const recordsName = recordsPathOf(plan.bases[0]?.snapshot ?? '')
    const recordsBytes = await this.#target.size(recordsName, { signal })
    // Topic records can be read only with their own snapshot.
    const bases = recordsBytes === undefined ? plan.bases : plan.bases.slice(0, 1)
    const base = await probePlan(this.#target, { ...plan, bases }, signal)
    if (restoreIfEmpty) this.#loaded = { base, recordsBytes }
    return []
  }

  /** A restored cluster can stop before it moves the record, so that this writer still passes for current. */
  async #rivalry(written: string, signal: AbortSignal): Promise<Problem | undefined> {
    const catalogue = await readCatalogue(this.#target, signal)
    const rival = latestTimelines(catalogue).find((each) => unforkedId(each) !== written)
    if (rival === undefined || catalogue.current?.timeline !== written) return undefined
    const found = problem(
      'backup-not-current',
      `the backup also holds timeline ${rival.id}, which was restored from this cluster's and goes up to revision ${rival.end.revision}`,
    )
    return { ...found, remedy: found.remedy.replace('TIMELINE', rival.id) }
  }

  /** The writer would restore the archive's voters. Any other member only has to wait for them. */
  #findsVoters({ kind, members }: ArchiveFacts, isWriter: boolean): boolean {
    if (isWriter) return describeVoters(members) === this.#archivedVoters
    const { initialCluster } = this.#data.configuration
    const urls = [...members, ...initialCluster].flatMap(({ peerUrls }) => peerUrls)
    const voters = startedVotersOf(this.#log.membership.members)
    return kind === 'unreachable' || voters.every((each) => isAt(each, urls))
  }

  #measure(): void {
    const { store } = this.#data
    const bytes = store.storedBytes
    const isSuperseded = this.#peak.index <= (this.#loaded?.base.position.index ?? 0)
    if (bytes > this.#peak.bytes || isSuperseded) {
      this.#peak = { bytes, index: store.getRaftStatus().applied }
    }
  }

  #spaceProblems(): Problem[] {
    if (this.#loaded === undefined) return []
    const { base, recordsBytes: savedBytes } = this.#loaded
    const { configuration, space } = this.#data
    const { engine, walDirectory } = configuration
    const recordsBytes = walDirectory === undefined ? savedBytes : 0
    const sizes = { engine, recordsBytes, peakBytes: this.#peak.bytes }
    const neededBytes = restoreSpaceBytes({ bases: [base] }, sizes)
    if (neededBytes <= (space.disks[0]?.totalBytes ?? neededBytes)) return []
    return this.#unrestorable(`would need a data volume of ${Math.ceil(neededBytes / 2 ** 20)} MiB`)
  }

  #unrestorable(outcome: string): Problem[] {
    return [problem('backup-unrestorable', `member ${this.#data.configuration.name} ${outcome}`)]
  }
}

function describeVoters(members: readonly ArchivedMember[]): string {
  return startedVotersOf(members)
    .map(({ id, peerUrls }) => `${id}=${peerUrls}`)
    .sort()
    .join(' ')
}
