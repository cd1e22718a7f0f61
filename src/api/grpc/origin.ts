import { anonymous, type Caller } from '../../base/caller.js'
import { importMark } from '../../base/import-mark.js'
import { reasonOf } from '../../base/reason.js'
import type { Peer } from '../../net/rpc/call-context.js'
import { certificateNameOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Sender } from '../../net/rpc/requests/request-limits.js'

/** The anonymous caller of each connection, so that its requests allocate none. */
const connectionCallers = new WeakMap<Peer, Caller>([[inProcessPeer, anonymous]])

/**
 * Adds what a revision records besides the user: the certificate name, address, reason and kind.
 * @throws MetastoreError `invalid-reason`
 */
export function withOrigin(caller: Caller, sender: Sender): Caller {
  const connection = connectionCaller(sender.peer)
  const reason = reasonOf(sender)
  const isImport = sender.metadata(importMark.header) === importMark.value
  if (caller === anonymous && reason === undefined && !isImport) return connection
  const { certificateName, address } = connection
  return { ...caller, certificateName, address, reason, isImport }
}

/** Returns the anonymous caller with the connection's certificate name and IP address. */
export function connectionCaller(peer: Peer): Caller {
  const known = connectionCallers.get(peer)
  if (known !== undefined) return known
  const certificateName = certificateNameOf(peer)
  const caller = { ...anonymous, certificateName, address: hostOf(peer.address) }
  connectionCallers.set(peer, caller)
  return caller
}

/** grpc-js writes IPv6 addresses without brackets. A Unix socket's client has no address. */
function hostOf(endpoint: string): string | undefined {
  const host = endpoint.replace(/:\d+$/, '').replace(/^\[|\]$|^::ffff:(?=\d+\.)/g, '')
  return host === 'unknown' ? undefined : host
}
