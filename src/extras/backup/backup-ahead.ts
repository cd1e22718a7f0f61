import type { Target } from '../../archive/target/index.js'
import { abortable } from '../../base/async/cancel-signal.js'
import { startJob } from '../../base/async/jobs.js'
import { withDeadline } from '../../base/time/clock.js'
import type { OpenedData } from '../../member/open/open-data.js'
import type { ArchiveStatus } from '../../wire/index.js'
import { readArchive } from './read-archive.js'

const intervalMs = 30_000
/** An ordinary election must cost no requests to the target. */
const electionGraceMs = 5000
/** An unreachable target must not hold up a forced start. */
const forceTimeoutMs = 5000

/** Finds out whether the backup has revisions that this member lacks, when no writer can tell it. */
export class BackupAhead {
  readonly #data: OpenedData
  readonly #target: Target
  readonly #signal: AbortSignal
  #archivedRevision = 0
  #dueMs = 0

  constructor(data: OpenedData, target: Target, signal: AbortSignal) {
    this.#data = data
    this.#target = target
    this.#signal = signal
  }

  /** Runs until the signal aborts. Call only once. */
  start(): void {
    const { clock } = this.#data.environment
    const run = () => this.#readIfDue()
    startJob('checking whether the backup is ahead', { clock, signal: this.#signal, run })
  }

  /** A writer's status stays as it is, because its peers follow it. */
  readonly correct = (status: ArchiveStatus): ArchiveStatus => {
    if (status.writing || this.#archivedRevision === 0) return status
    return { ...status, archivedRevision: this.#archivedRevision, lagMs: 0 }
  }

  /** Call once the log is applied, and before clients can write. Never rejects. */
  async warnIfForced(): Promise<void> {
    const { store, environment } = this.#data
    // A recovery has compared the two already.
    if (!store.wasForced || this.#data.confirmSeed !== undefined) return
    const { clock, logger, signal } = environment
    await withDeadline({ clock, timeoutMs: forceTimeoutMs, signal }, (deadline) =>
      abortable(this.#compare(), deadline),
    ).catch((error: unknown) => logger.warn('cannot tell whether the backup is ahead', { error }))
  }

  async #readIfDue(): Promise<void> {
    const { store, environment } = this.#data
    const { clock } = environment
    const { leaderId, applied, commit } = store.getRaftStatus()
    if (leaderId !== 0n) {
      this.#archivedRevision = 0
      this.#dueMs = clock.nowMs() + electionGraceMs
    } else if (applied >= commit && clock.nowMs() >= this.#dueMs) {
      this.#archivedRevision = await this.#compare().catch(() => this.#archivedRevision)
      this.#dueMs = clock.nowMs() + intervalMs
    }
  }

  /** Warns and returns the backup's revision if that is ahead, and otherwise returns 0. */
  async #compare(): Promise<number> {
    const { store, identity, environment } = this.#data
    const { facts } = await readArchive(this.#data, this.#target, this.#signal)
    if ('error' in facts) throw facts.error
    if (facts.kind !== 'restorable' || facts.clusterId !== identity.clusterId) return 0
    const { revision } = store.recorded
    if (facts.revision <= revision) return 0
    environment.logger.warn('the backup is ahead of this member', {
      revision,
      archivedRevision: facts.revision,
      hint: 'a cluster forced from this member lacks the later writes; "metastore recover" compares both sources',
    })
    return facts.revision
  }
}
