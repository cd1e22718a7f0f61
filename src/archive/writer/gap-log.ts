import type { Logger } from '../../base/logging/logger.js'
import type { Gap, Position, Tip } from '../format/index.js'
import type { Target } from '../target/index.js'
import type { StartingPoint } from './starting-point.js'
import type { Tenure } from './writer-state.js'

interface GapLogOptions {
  readonly target: Target
  readonly logger: Logger
  readonly onGap?: (() => void) | undefined
}

/** Logs where a writer begins, and counts each gap in its timeline once. */
export class GapLog {
  count = 0
  readonly #options: GapLogOptions
  #countedIndex = -1

  constructor(options: GapLogOptions) {
    this.#options = options
  }

  add(): void {
    this.count++
    this.#options.onGap?.()
  }

  began(start: StartingPoint, { revision }: Position): void {
    const { logger, target } = this.#options
    const { timeline } = start
    const fields = { location: target.locate(), timeline, revision }
    if (start.kind === 'new') logger.info('started a timeline of the continuous backup', fields)
    else if (start.kind === 'continue') {
      logger.info('continuing the continuous backup', fields)
      // The previous writer may have stopped before it noticed.
      const { openGap } = start.tip
      const message = 'the continuous backup has a gap that an earlier writer left'
      if (openGap) this.#report(openGap, timeline, message)
    } else {
      // Until the new period has a base, further attempts only widen the same gap.
      const { hasBase, position } = start.tip
      if (hasBase && position.index !== this.#countedIndex) this.add()
      this.#countedIndex = position.index
      logger.warn(
        'the continuous backup has a gap, because the log has moved on; starting a new period',
        { ...fields, lastArchivedRevision: position.revision, lastArchivedIndex: position.index },
      )
    }
  }

  /** Another writer may have begun the same timeline, with uploads that arrived too late to be seen. */
  checkEarlierStart(tenure: Tenure, { lastGap }: Tip): void {
    const { start, manifest } = tenure.run
    if (!tenure.isNew) return
    tenure.isNew = false
    if (lastGap === undefined || lastGap.after.index >= start.index) return
    const message = 'the continuous backup has a gap, because two members started its timeline'
    this.#report(lastGap, manifest.timeline, message)
  }

  #report({ after, before }: Gap, timeline: string, message: string): void {
    const { logger, target } = this.#options
    if (after.index <= this.#countedIndex) return
    this.#countedIndex = after.index
    this.add()
    logger.warn(message, {
      location: target.locate(),
      timeline,
      revision: before.revision,
      lastArchivedRevision: after.revision,
      afterIndex: after.index,
    })
  }
}
