import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import type { StoreContext } from '../context.js'

const jobName = 'reviewing stored schemas'

export type LaxSchemasParts = Pick<StoreContext, 'state' | 'ruleGate' | 'clock' | 'logger'>

/** Finds the stored schemas that would be rejected as new ones. Each is checked once per start. */
export class LaxSchemas {
  readonly #parts: LaxSchemasParts
  /** By digest. */
  readonly #isLax = new Map<string, boolean>()
  readonly #job: Job

  constructor(parts: LaxSchemasParts) {
    this.#parts = parts
    this.#job = new Job('reviewing stored schemas', {
      clock: parts.clock,
      run: (closing) => this.#review(closing),
      onError: (error) => logBackgroundError(parts.logger, jobName, error),
    })
  }

  get prefixes(): ByteString[] {
    const { all } = this.#parts.state.keyValues.rules
    return all.filter((rule) => this.#isLax.get(rule.schemaDigest)).map((rule) => rule.prefix)
  }

  /** Spares the review of a schema that this member has just admitted. */
  noteAdmitted(schemaDigest: string): void {
    this.#isLax.set(schemaDigest, false)
  }

  close(): Promise<void> {
    return this.#job.close()
  }

  async #review(signal: CancelSignal): Promise<void> {
    const { state, ruleGate } = this.#parts
    const rules = [...state.keyValues.rules.all]
    const stored = new Set(rules.map(({ schemaDigest }) => schemaDigest))
    for (const digest of this.#isLax.keys()) if (!stored.has(digest)) this.#isLax.delete(digest)
    for (const rule of rules) {
      if (rule.schema === undefined || this.#isLax.has(rule.schemaDigest)) continue
      // A check that exceeds its time or memory is not repeated.
      this.#isLax.set(rule.schemaDigest, false)
      this.#isLax.set(rule.schemaDigest, await ruleGate.wouldReject(rule, { signal }))
    }
  }
}
