import { checkKeys } from '../../../archive/snapshots/index.js'
import type { Target } from '../../../archive/target/index.js'
import { hasCode } from '../../../base/errors/errors.js'
import { hintFor, type Problem } from '../../../domain/problems/kinds.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { keyProblem } from './problems.js'

/** A check usually costs one listing. */
const intervalMs = 15_000
/**
 * Work that fails with a key error is retried within this time, because an operator who has corrected
 * the key file is waiting. An error stays reported that long, since it may concern a file that the check does not read.
 */
export const keyRetryMs = 5000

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

  /** Reports a key error until a check passes. Any other failure says nothing about the key. */
  onFailure(error: unknown): void {
    if (!hasCode(error, 'backup-key')) return
    const { clock, logger } = this.#data.environment
    if (this.#fault === undefined) this.#keyIds = undefined
    this.#dueMs = Math.min(this.#dueMs, clock.nowMs() + keyRetryMs)
    if (error.message !== this.#fault?.message) {
      logger.error("this member's keys do not match the backup", {
        error,
        hint: hintFor('backup-key'),
      })
    }
    this.#fault = { message: error.message, atMs: clock.nowMs() }
  }

  /** Never rejects. */
  async checkIfDue(signal: AbortSignal): Promise<void> {
    const { clock } = this.#data.environment
    if (clock.nowMs() < this.#dueMs) return
    try {
      const target = this.#target
      const owner = this.#data.peers.directory
      if (target.encryption === undefined) await target.list('', { signal })
      else await checkKeys({ target, owner, dateMs: clock.dateMs, signal })
      if (clock.nowMs() >= (this.#fault?.atMs ?? 0) + keyRetryMs) this.#fault = undefined
    } catch (error) {
      this.onFailure(error)
      this.#keyIds = (await this.#target.encryption?.keyIds().catch(() => [])) ?? []
    }
    const nowMs = clock.nowMs()
    this.#dueMs = this.#fault ? nowMs + keyRetryMs : this.#ifEncrypted(nowMs + intervalMs)
  }

  /** A member without a key learns of an encrypted backup from the schedule's listings. */
  #ifEncrypted(dueMs: number): number {
    return this.#target.encryption === undefined ? Number.POSITIVE_INFINITY : dueMs
  }
}
