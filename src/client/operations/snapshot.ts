import { isUnavailable } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { withDeadline } from '../../base/time/clock.js'
import { snapshotMethod } from '../../wire/generated/maintenance-service.js'
import { HistoryService, KvService } from '../../wire/generated/services.js'
import { SnapshotRequest, SnapshotResponse } from '../../wire/index.js'
import { Retries } from '../concurrency/index.js'
import { remoteStoreOptions, type StoreOptions } from '../connect-store.js'
import { Channel, callOn, type Link } from '../transport/channel.js'
import { responseOf, responsesOf } from '../transport/open-call.js'
import type { RemoteStoreOptions } from '../transport/remote-store.js'
import type { Method } from '../transport/rpc.js'

export interface SnapshotReadOptions extends StoreOptions {
  /** Allows a snapshot from a member that may be behind, if no other is found, and is told so first. */
  readonly onStale?: (() => void) | undefined
}

interface Search extends Pick<RemoteStoreOptions, 'clock' | 'timeoutMs' | 'login'> {
  readonly channel: Channel
  readonly signal: AbortSignal
}

interface OpenSnapshot {
  readonly first: IteratorResult<Buffer, void>
  readonly rest: AsyncGenerator<Buffer, void>
}

/**
 * Streams a snapshot from the first server that passes a linearizable read, with backpressure: the
 * file in chunks, then its SHA-256.
 * @throws MetastoreError `no-leader` if none passes, `configuration-invalid`, `unreachable`,
 * `connection-lost`, the server's error, or the signal's reason
 */
export async function* readSnapshot(
  endpoints: readonly string[],
  { onStale, ...options }: SnapshotReadOptions,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  const settings = remoteStoreOptions(endpoints, options)
  const channel = new Channel(settings)
  try {
    const { first, rest } = await openBest({ ...settings, channel, signal }, onStale)
    try {
      for (let next = first; !next.done; next = await rest.next()) {
        yield SnapshotResponse.decode(next.value)
      }
    } finally {
      await rest.return()
    }
  } catch (error) {
    throw channel.explain(error)
  } finally {
    channel.close()
  }
}

async function openBest(search: Search, onStale: (() => void) | undefined): Promise<OpenSnapshot> {
  const { channel, signal, timeoutMs } = search
  try {
    // An election is worth waiting for only if there is nothing to fall back on.
    return await tryEach(search, onStale ? 0 : timeoutMs, async (link) => {
      await confirmCurrent(search, link)
      return open(link, signal)
    })
  } catch (cause) {
    if (!channel.wasReached || !isMembersOwn(cause)) throw cause
    if (onStale === undefined) throw notCurrentError(search, cause)
  }
  const snapshot = await tryEach(search, timeoutMs, (link) => open(link, signal))
  onStale()
  return snapshot
}

/** Tries every server at least once, and goes on for `patienceMs`. */
function tryEach<T>(
  { channel, clock, signal }: Search,
  patienceMs: number,
  attempt: (link: Link) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted()
  const startMs = clock.nowMs()
  /** Says more than the error of an endpoint that is down. */
  let rejection: unknown
  const mayRetry = (error: unknown): boolean => {
    if (!isMembersOwn(error)) return false
    if (!channel.wasReached) return !channel.shouldGiveUp(error, startMs)
    if (!hasCode(error, 'unreachable')) rejection = error
    return retries.count + 1 < channel.serverCount || clock.nowMs() - startMs < patienceMs
  }
  const retries: Retries = new Retries({ clock, mayRetry }, signal, {
    backoff: (count) => channel.retryDelayMs(count + 1),
    abortError: (reason) => reason,
  })
  const tryNext = async (): Promise<T> => {
    const link = await channel.connect(signal)
    return attempt(link).catch((error: unknown) => {
      channel.retire(link.connection)
      throw error
    })
  }
  return retries.run(tryNext).catch((error: unknown) => {
    throw hasCode(error, 'unreachable') ? (rejection ?? error) : error
  })
}

/** Whether another member may not have this error. */
function isMembersOwn(error: unknown): boolean {
  return (
    isUnavailable(error) ||
    hasCode(error, 'deadline-exceeded', 'too-many-requests', 'learner-refuses', 'cluster-corrupt')
  )
}

/** Resolves once the member has applied every write that was acknowledged before the call. */
function confirmCurrent({ clock, timeoutMs, signal }: Search, link: Link): Promise<void> {
  const timeoutError = () => new MetastoreError('deadline-exceeded')
  return withDeadline({ clock, timeoutMs, signal, timeoutError }, async (source) => {
    const read = <Request>({ path, request }: Method<Request, unknown>, init: Partial<Request>) =>
      responseOf(callOn(link, path, request.encode(request.create(init)), { isRead: true }), source)
    try {
      await read(KvService.range, { key: Buffer.of(0), countOnly: true })
    } catch (error) {
      // Permissions are checked after catching up. The snapshot is then denied, and audited, itself.
      if (hasCode(error, 'permission-denied')) return
      if (!hasCode(error, 'learner-refuses')) throw error
      // A learner rejects etcd's linearizable reads, but serves metastore's own.
      await read(HistoryService.info, {}).catch((own: unknown) => {
        throw hasCode(own, 'unimplemented') ? error : own
      })
    }
  })
}

/** A member without data rejects the call in place of the first chunk. One without a leader does not. */
async function open(link: Link, signal: AbortSignal): Promise<OpenSnapshot> {
  const request = SnapshotRequest.encode(SnapshotRequest.create())
  const start = callOn(link, snapshotMethod.path, request, { needsLeader: false })
  const rest = responsesOf(start, signal)
  return { first: await rest.next(), rest }
}

function notCurrentError({ login }: Search, cause: unknown): MetastoreError {
  const credentials = login ? ', and use a client certificate: a password login needs a quorum' : ''
  const message = `no endpoint passed a linearizable read (${messageOf(cause)}), so a snapshot could miss acknowledged writes; to save what a member has without a quorum, add --allow-stale${credentials}`
  return new MetastoreError('no-leader', message, { cause })
}
