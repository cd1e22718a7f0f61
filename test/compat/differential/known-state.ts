import type { WatchCreateRequest } from '../../../src/wire/index.js'

/** A watch created during the run, with the ID assigned by the oracle. */
export interface KnownWatch {
  readonly stream: number
  readonly watchId: bigint
  readonly request: WatchCreateRequest
  /** The first revision whose events it delivers. */
  readonly firstRevision: number
  /** The compacted revision at the time the watch was created. */
  readonly compactedRevision: number
  /** Whether the watch was cancelled for requesting compacted history. Its ID stays in use. */
  readonly compacted: boolean
  /** The number of events compared so far. */
  compared: number
}

/** The state learned from the oracle's responses, used to draw the next operation. */
export interface KnownState {
  revision: number
  compactedRevision: number
  readonly leases: Set<bigint>
  readonly watches: Set<KnownWatch>
  readonly openStreams: Set<number>
}

export function newKnownState(): KnownState {
  return {
    revision: 1,
    compactedRevision: -1,
    leases: new Set(),
    watches: new Set(),
    openStreams: new Set(),
  }
}
