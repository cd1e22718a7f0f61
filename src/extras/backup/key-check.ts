import { checkKeys } from '../../archive/snapshots/index.js'
import type { Target } from '../../archive/target/index.js'
import { startJob } from '../../base/async/jobs.js'
import { hasCode } from '../../base/errors/errors.js'
import { hintFor, type Problem, problem } from '../../domain/problems/kinds.js'
import type { OpenedData } from '../../member/open/open-data.js'

/** A check usually costs one listing. */
const intervalMs = 15_000
/**
 * Work that fails with a key error is retried within this time, because an operator who has corrected
 * the key file is waiting. An error stays reported that long, since it may concern a file that the check does not read.
 */
export const keyRetryMs = 5000

/** The error names paths, and every user may read the status. */
export function keyProblem(member: string, keyIds?: readonly string[]): Problem {
  const keys = keyIds === undefined ? '' : ` (its keys: ${keyIds.join(', ') || 'none'})`
  return problem('backup-key', `member ${member} cannot open all of the backup${keys}`)
}

/** Finds a missing or wrong key on every member, before that member has to write or restore. */
export class KeyCheck {
  readonly #data: OpenedData
  readonly #target: Target
  #dueMs: number
  /** The last key error, until a check passes. */
  #fault: { readonly message: string; readonly atMs: number } | undefined
  #keyIds: readonly string[] | undefined

  constructor(data: OpenedData, target: Target) {
    this.#data = data
    this.#target = target
    this.#dueMs = this.#ifEncrypted(0)
  }

  problems(): Problem[] {
    return this.#fault === undefined
      ? []
      : [keyProblem(this.#data.configuration.name, this.#keyIds)]
  }

  /** Runs until the signal aborts. Call only once. */
  start(signal: AbortSignal): void {
    const { clock } = this.#data.environment
    startJob('checking the backup key', { clock, signal, run: () => this.#checkIfDue(signal) })
  }

  /** Reports a key error until a check passes. Any other failure says nothing about the key. */
  onFailure(error: unknown): void {
    if (!hasCode(error, 'backup-key')) return
    const { clock, logger } = this.#data.environment
    if (this.#fault === undefined) this.#keyIds = undefined
    if (error.message !== this.#fault?.message) {
      logger.error("this member's keys do not match the backup", {
        error,
        hint: hintFor('backup-key'),
      })
    }
    this.#fault = { message: error.message, atMs: clock.nowMs() }
  }

  async #checkIfDue(signal: AbortSignal): Promise<void> {
    const { clock } = this.#data.environment
    if (this.#fault === undefined && clock.nowMs() < this.#dueMs) return
    this.#dueMs = this.#ifEncrypted(clock.nowMs() + intervalMs)
    try {
      const [target, owner] = [this.#target, this.#data.peers.directory]
      if (target.encryption === undefined) await target.list('', { signal })
      else await checkKeys({ target, owner, dateMs: clock.dateMs, signal })
      if (clock.nowMs() >= (this.#fault?.atMs ?? 0) + keyRetryMs) this.#fault = undefined
    } catch (error) {
      this.onFailure(error)
      this.#keyIds = (await this.#target.encryption?.keyIds().catch(() => [])) ?? []
    }
  }

  /** A member without a key learns of an encrypted backup from the schedule's listings. */
  #ifEncrypted(dueMs: number): number {
    return this.#target.encryption === undefined ? Number.POSITIVE_INFINITY : dueMs
  }
}
