import { Readable } from 'node:stream'
import { pause, systemClock } from '../base/clock.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { SnapshotRequest, SnapshotResponse } from '../wire/index.js'
import { Channel, type Link } from './channel.js'
import { type ConnectOptions, remoteStoreOptions } from './connect.js'
import { errorOf } from './open-call.js'

const path = '/etcdserverpb.Maintenance/Snapshot'

/**
 * Streams a snapshot from the first reachable server, with backpressure: the file in chunks, then
 * its SHA-256.
 * @throws MetastoreError `configuration-invalid`, `unreachable`, `connection-lost`, the server's
 * error, or the signal's reason
 */
export async function* readSnapshot(
  endpoints: readonly string[],
  options: ConnectOptions,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  const channel = new Channel(remoteStoreOptions(endpoints, options))
  try {
    const responses = requestSnapshot(await reach(channel, signal))
    const abort = () => responses.destroy(signal.reason)
    signal.addEventListener('abort', abort)
    try {
      yield* responses
    } finally {
      signal.removeEventListener('abort', abort)
    }
  } finally {
    channel.close()
  }
}

async function reach(channel: Channel, signal: AbortSignal): Promise<Link> {
  const startMs = systemClock.nowMs()
  for (let failures = 1; ; failures++) {
    signal.throwIfAborted()
    try {
      return await channel.connect(signal)
    } catch (error) {
      if (!hasCode(error, 'unreachable') || channel.isHopeless(error, startMs)) throw error
    }
    await pause(systemClock, channel.retryDelayMs(failures), signal)
  }
}

function requestSnapshot({ connection, metadata }: Link): Readable {
  const responses = new Readable({
    objectMode: true,
    highWaterMark: 1,
    read: () => call?.resume(),
    destroy: (error, done) => {
      call?.cancel()
      done(error)
    },
  })
  // A leaderless member can still be backed up.
  const call = connection.call(
    path,
    { ...metadata, hasleader: 'false' },
    {
      onMessage: (bytes) => {
        if (!responses.push(SnapshotResponse.decode(bytes))) call?.pause()
      },
      onDrain: () => {},
      onEnd: (end) => {
        if (end.code === 0) responses.push(null)
        else responses.destroy(errorOf(end))
      },
    },
  )
  if (call === undefined) responses.destroy(new MetastoreError('unreachable'))
  call?.send(SnapshotRequest.encode(SnapshotRequest.create()))
  call?.halfClose()
  return responses
}
