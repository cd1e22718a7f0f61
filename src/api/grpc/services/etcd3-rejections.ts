import type { CallContext } from '../../../net/rpc/call-context.js'
import { tooManyWatchesReason, type WatchSink } from '../../../store/index.js'
import type { WatchResponse } from '../../../wire/index.js'

const releases = new WeakSet<WatchResponse>()

/** Whether this is the second response to one create request. See {@link withEtcd3Release}. */
export function isEtcd3Release(response: WatchResponse): boolean {
  return releases.has(response)
}

/**
 * etcd3 for Node creates one watch at a time. It reports a rejection, but then waits for that watch
 * forever and creates no other. A second response, without `canceled`, releases it. Other clients
 * would match that one to their next request, so it goes only to a client that looks like etcd3:
 * it uses grpc-js, and asks for progress notifications.
 */
export function withEtcd3Release(
  sink: WatchSink,
  context: CallContext,
  wantsProgress: () => boolean,
): WatchSink {
  if (!context.metadata('user-agent')?.includes('grpc-node-js/')) return sink
  return {
    send(response) {
      const hasRoom = sink.send(response)
      if (response.cancelReason !== tooManyWatchesReason || !wantsProgress()) return hasRoom
      const release = { ...response, canceled: false, cancelReason: '' }
      releases.add(release)
      return sink.send(release)
    },
  }
}
