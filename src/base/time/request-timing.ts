/**
 * Timestamps of a request's stages, filled in by the store. 0 means that the stage was not reached.
 */
export class RequestTiming {
  readonly startedMs: number
  /** When the read was cleared to start. */
  readableMs = 0
  /** When the committed command started to be applied. */
  committedMs = 0
  appliedMs = 0

  constructor(startedMs: number) {
    this.startedMs = startedMs
  }
}
