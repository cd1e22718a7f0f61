import { abortable, type CancelSignal } from '../../../base/async/cancel-signal.js'
import type { BrokerRequest, TopicAt } from '../../../wire/index.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import type { TopicMetadata } from '../metadata/metadata-schema.js'
import { within } from '../within.js'

/** A deletion frees space, so it must go ahead while the backup is down. */
const timeoutMs = 2000

export interface RecordArchive {
  /** Archives the committed records now, if this member is their writer. May never settle. */
  flush(): Promise<void>
}

interface FlushOptions extends Pick<BrokerContext, 'store' | 'clock' | 'warnings'> {
  readonly archive: () => RecordArchive | undefined
  readonly metadata: Metadata
  readonly reaches: (id: bigint) => boolean
  readonly ask: (
    id: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal,
  ) => Promise<Buffer>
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
    const isDone = await within(clock, timeoutMs, signal, async (limited) => {
      await abortable(
        Promise.allSettled(members.map(({ id }) => ask(id, request, limited))),
        limited,
      )
    })
    if (!isDone)
      warnings.warn('deleting a topic whose newest records may not be in the backup', {
        topic: topic.name,
      })
  }

  async here({ revision }: TopicAt, signal: CancelSignal): Promise<void> {
    const { archive, metadata } = this.#options
    await metadata.until(() => metadata.revision >= revision, signal)
    await abortable(Promise.resolve(archive()?.flush()), signal)
  }
}
