import { hasCode } from '../../base/errors/errors.js'
import { systemClock } from '../../base/time/clock.js'
import { snapshotMethod } from '../../wire/generated/maintenance-service.js'
import { SnapshotRequest, SnapshotResponse } from '../../wire/index.js'
import { Retries } from '../concurrency/index.js'
import { remoteStoreOptions, type StoreOptions } from '../connect.js'
import { Channel, callOn, type Link } from '../transport/channel.js'
import { responsesOf } from '../transport/open-call.js'

const { path } = snapshotMethod

/**
 * Streams a snapshot from the first reachable server that has data, with backpressure: the file in
 * chunks, then its SHA-256.
 * @throws MetastoreError `configuration-invalid`, `unreachable`, `connection-lost`, the server's
 * error, or the signal's reason
 */
export async function* readSnapshot(
  endpoints: readonly string[],
  options: StoreOptions,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  const channel = new Channel(remoteStoreOptions(endpoints, options))
  try {
    const request = SnapshotRequest.encode(SnapshotRequest.create())
    for (let failures = 1; ; failures++) {
      const link = await reach(channel, signal)
      // A leaderless member can still be backed up.
      const start = callOn(link, path, request, { needsLeader: false })
      try {
        for await (const bytes of responsesOf(start, signal)) yield SnapshotResponse.decode(bytes)
        return
      } catch (error) {
        // Only a member without data sends this, in place of the first chunk.
        if (!hasCode(error, 'no-leader') || failures >= channel.serverCount) throw error
        channel.retire(link.connection)
      }
    }
  } catch (error) {
    throw channel.explain(error)
  } finally {
    channel.close()
  }
}

function reach(channel: Channel, signal: AbortSignal): Promise<Link> {
  signal.throwIfAborted()
  const startMs = systemClock.nowMs()
  const mayRetry = (error: unknown): boolean => {
    // A login can lose its connection, or leave a member that is frozen or has no data.
    const isLost =
      hasCode(error, 'unreachable', 'connection-lost') ||
      (hasCode(error, 'no-leader') && retries.count + 1 < channel.serverCount)
    return isLost && !channel.shouldGiveUp(error, startMs)
  }
  const retries: Retries = new Retries({ clock: systemClock, mayRetry }, signal, {
    backoff: (count) => channel.retryDelayMs(count + 1),
    abortError: (reason) => reason,
  })
  return retries.run(() => channel.connect(signal))
}
