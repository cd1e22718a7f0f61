import { abortable, type CancelSignal } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { withDeadline } from '../../../base/time/clock.js'
import type { TopicAt } from '../../../wire/index.js'
import type { BrokerContext, BrokerPeers } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import { groupIdOf, type TopicMetadata } from '../metadata/metadata-schema.js'

/** A deletion frees space, so it must go ahead while the backup is down. */
const timeoutMs = 2000

export interface RecordArchive {
  /** Archives the committed records now, and returns the partitions that are complete. May never settle. */
  flush(): Promise<ReadonlySet<bigint>>
}

interface FlushOptions extends BrokerPeers, Pick<BrokerContext, 'store' | 'clock' | 'warnings'> {
  readonly archive: () => RecordArchive | undefined
  readonly metadata: Metadata
}

/** Archives a topic's newest records before its deletion, so that a restore to just before it has them. */
export class ArchiveFlush {
  readonly #options: FlushOptions

  constructor(options: FlushOptions) {
    this.#options = options
  }

  /** Asks every member, because any can be the writer. */
  async before(topic: TopicMetadata, signal: CancelSignal | undefined): Promise<void> {
    const { archive, store, clock, warnings, reaches, ask } = this.#options
    if (archive() === undefined) return
    const request = { archive: { topicId: topic.id, revision: topic.modRevision } }
    const members = store.cluster.members.list().filter(({ id }) => reaches(id))
    try {
      await withDeadline({ clock, timeoutMs, signal }, (limited) =>
        abortable(Promise.any(members.map(({ id }) => ask(id, request, limited))), limited),
      )
    } catch (error) {
      if (signal?.aborted) throw error
      warnings.warn('deleting a topic whose newest records may not be in the backup', {
        topic: topic.name,
      })
    }
  }

  async here({ topicId, revision }: TopicAt, signal: CancelSignal): Promise<void> {
    const { archive, metadata } = this.#options
    await metadata.until(() => metadata.revision >= revision, signal)
    const saved = await abortable(Promise.resolve(archive()?.flush()), signal)
    const partitions = metadata.topicWithId(topicId)?.partitions ?? []
    if (partitions.some((_, each) => !saved?.has(groupIdOf(topicId, each))))
      throw new MetastoreError('backup-failed', 'this member has not archived the whole topic')
  }
}
