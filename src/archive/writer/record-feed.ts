// Where the writer of topic records gets them from.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { RecordChunk, RecordCursor } from '../format/index.js'

export interface FedPartition extends Pick<RecordCursor, 'groupId' | 'epoch' | 'term'> {
  /** `TOPIC/PARTITION` */
  readonly name: string
  readonly topicId: number
  readonly isOffline: boolean
  /** Changes when the partition gets another leader or its leader restarts. Only then can an old disk rewind it. */
  readonly leaderRevision: number
}

/** The next batches of a partition. */
export interface FedPage
  extends Pick<
    RecordChunk,
    'epoch' | 'term' | 'firstOffset' | 'offset' | 'endOffset' | 'last' | 'batches'
  > {
  /** Whether it begins at the first offset, because the partition does not continue the cursor. */
  readonly isRestart: boolean
  /** Whether it reaches the end that the partition had when the reading began. */
  readonly isLast: boolean
  /** The partition's, when the reading began. */
  readonly leaderRevision: number
}

export interface RecordFeed {
  partitions(): readonly FedPartition[]
  /** Also true until the partitions are known, which takes a quorum. */
  mayHavePartitions(): boolean
  /** Resolves with whether any partition ends elsewhere than given, as soon as one does or after a while. */
  awaitChange(ends: ReadonlyMap<bigint, number>, signal: CancelSignal): Promise<boolean>
  /** Returns all that do. */
  findChanged(ends: ReadonlyMap<bigint, number>, signal: CancelSignal): Promise<bigint[]>
  /** Yields at least one page. Reads only committed records. */
  pages(
    groupId: bigint,
    after: RecordCursor | undefined,
    signal: CancelSignal,
  ): AsyncGenerator<FedPage, void>
}
