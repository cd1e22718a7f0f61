import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../../base/async/cancel-signal.js'
import { jobTable } from '../../../base/async/job-table.js'
import type { Job } from '../../../base/async/jobs.js'
import { program, topicController } from '../../../base/caller.js'
import { callsAs, readPages, Watch } from '../../../client/concurrency/index.js'
import { reservedSpan } from '../../../domain/keys/reserved-keys.js'
import type { ReplicatedStore } from '../../../store/index.js'
import { EventType, type RangeRequest } from '../../../wire/index.js'
import { startBrokerJob } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import { rangeMetadata } from './metadata-reads.js'

/** How often the copying member checks whether it is still the leader. */
const checkMs = jobTable['backing up topic metadata'].everyMs
const metadataRange = { key: reservedSpan.start, rangeEnd: reservedSpan.end }

export interface MetadataChange {
  readonly key: Buffer
  /** Undefined if the key was deleted. */
  readonly value: Buffer | undefined
}

/** The destination of the metadata backup. */
export interface BackupDatabase {
  clear(): Promise<void>
  write(changes: readonly MetadataChange[]): Promise<void>
  close(): Promise<void>
}

export interface MetadataBackupOptions
  extends Pick<BrokerContext, 'store' | 'clock' | 'counts' | 'warnings'> {
  readonly open: () => Promise<BackupDatabase>
}

/**
 * Asynchronously copies broker and topic metadata to a write-only second database while this member
 * is the cluster leader. The copy restarts on each election and after each error.
 */
export function startMetadataBackup(options: MetadataBackupOptions): Job {
  return startBrokerJob('backing up topic metadata', options, async (closing) => {
    try {
      await withLinkedSource(closing, (source) => copyWhileLeading(options, source))
    } catch (error) {
      if (!closing.aborted) options.counts.backupFailures++
      throw error
    }
  })
}

async function copyWhileLeading(
  { store, clock, open }: MetadataBackupOptions,
  source: CancelSource,
): Promise<void> {
  const database = await open()
  const look = (): void => {
    if (store.getRaftStatus().state === 'leader') timer = clock.schedule(checkMs, look)
    else source.abort(undefined)
  }
  let timer = clock.schedule(checkMs, look)
  try {
    await follow(store, database, source, await copyAll(store, database, source))
  } finally {
    timer.cancel()
    await database.close()
  }
}

/** Returns the revision of the copy. */
async function copyAll(
  store: ReplicatedStore,
  database: BackupDatabase,
  signal: CancelSignal,
): Promise<number> {
  await database.clear()
  const read = (request: Partial<RangeRequest>) =>
    rangeMetadata(store, { ...request, serializable: true }, { signal, caller: program })
  let revision = 0
  for await (const page of readPages(read, metadataRange)) {
    await database.write(page.kvs)
    revision = page.revision
  }
  return revision
}

async function follow(
  store: ReplicatedStore,
  database: BackupDatabase,
  signal: CancelSignal,
  revision: number,
): Promise<void> {
  const request = { ...metadataRange, startRevision: revision + 1 }
  using watch = new Watch(callsAs(topicController, store), request, { signal })
  for (;;) {
    const events = await watch.next()
    if (events === undefined) return
    // While the prefix is not reserved, puts are user keys. Deletions may come from a reset.
    const changes = events.filter(
      ({ type }) => store.status.isPrefixReserved || type !== EventType.PUT,
    )
    await database.write(
      changes.map(({ type, kv: { key, value } }) => {
        return { key, value: type === EventType.PUT ? value : undefined }
      }),
    )
  }
}
