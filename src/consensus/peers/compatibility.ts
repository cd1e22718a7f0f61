import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import type { ClientConnection } from '../../net/rpc/client-connection.js'
import { PeerClusterRequest } from '../../wire/index.js'
import { PeerService } from './generated/services.js'

/** Sent in acknowledgements since 0.2.0. Earlier releases send none, which decodes as 0. */
export const peerProtocolVersion = 2

/** The protocol version of 0.4.0, which added the Tunnel RPC. */
export const firstVersionWithTunnels = 2

/**
 * Logged when a peer runs the first release, whose log entries and snapshots are incompatible with
 * later releases.
 */
export const incompatiblePeer =
  'peer runs metastore 0.1.0 (cabc7d8), which cannot be mixed with this release; stop all members, upgrade them, then start them again'

/** The error sent to such a peer, which logs it as the reason for the connection failure. */
export const incompatibleCaller =
  'peer runs a later metastore release, which cannot be mixed with 0.1.0 (cabc7d8); stop all members, upgrade them, then start them again'

/** Whether the status of a Describe request comes from cabc7d8, the only release without that method. */
export function isFromFirstRelease({ code }: CallStatus): boolean {
  return code === statusCodes.unimplemented
}

/**
 * Whether the status of a Describe request comes from a member whose store is not open yet. Every
 * release sends this as etcd's error, whose exact text stands in for the error code trailer.
 */
export function isStillStarting({ message }: CallStatus): boolean {
  return message === errorCatalogue['no-leader'].message
}

/** Releases up to 0.3.0 send no error code trailer. */
export function errorCodeOf({ errorCode, message }: CallStatus): string | undefined {
  return errorCode ?? (message.endsWith('be replaced') ? 'member-runs' : undefined)
}

/**
 * Distinguishes cabc7d8 from da2ccf3 and 0.1.1, whose acknowledgements are identical, with a
 * side-effect-free Describe request. `onResult` receives the reason not to send to the peer, or
 * undefined.
 */
export function probeRelease(
  connection: ClientConnection,
  onResult: (problem: string | undefined) => void,
): void {
  const call = connection.call(
    PeerService.describe.path,
    {},
    { onMessage: () => {}, onDrain: () => {}, onEnd: (status) => onResult(problemOf(status)) },
  )
  if (call === undefined) onResult('the connection is closed')
  call?.send(PeerClusterRequest.encode(PeerClusterRequest.create()))
  call?.halfClose()
}

function problemOf(status: CallStatus): string | undefined {
  if (isFromFirstRelease(status)) return incompatiblePeer
  // A transport error proves nothing.
  const wasHandled = status.code === statusCodes.ok || isStillStarting(status)
  return wasHandled ? undefined : status.message
}
