import type { RangeRequest } from '../../../wire/index.js'
import { runSteps } from '../steps.js'
import type { ByteShare } from './byte-budget.js'
import type { CommittedReader } from './committed-reader.js'
import { executeRange, type RangeResult, type Readable } from './range.js'

/** Keeps the revisions that are readable now readable until it is closed, even after a compaction. */
export class PinnedHistory {
  readonly #reader: CommittedReader
  readonly #readable: Readable
  #isReading = false
  #isClosed = false

  /** Takes ownership of `reader`. */
  constructor(reader: CommittedReader, readable: Readable) {
    this.#reader = reader
    this.#readable = readable
    reader.hold()
  }

  /** Do not call concurrently. */
  async range(request: RangeRequest, share: ByteShare): Promise<RangeResult> {
    this.#isReading = true
    this.#reader.share = share
    try {
      return await runSteps(executeRange(this.#reader, this.#readable, request))
    } finally {
      this.#isReading = false
      if (this.#isClosed) this.close()
    }
  }

  /** Lets a read in progress finish. Idempotent. */
  close(): void {
    this.#isClosed = true
    if (!this.#isReading) this.#reader.close()
  }
}
