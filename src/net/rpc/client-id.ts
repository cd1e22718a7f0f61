import { type ClientId, programClient } from '../../base/budgets/fair-queue.js'
import type { Peer } from './call-context.js'
import { inProcessPeer } from './in-process-peer.js'

const connectionClients = new WeakMap<Peer, ClientId>([[inProcessPeer, programClient]])
let unnamedConnections = 0

/** A client is a user, or else a certificate name, or else a connection. */
export function clientOf(peer: Peer, user: string | undefined): ClientId {
  if (user !== undefined) return `user ${user}`
  let client = connectionClients.get(peer)
  if (client === undefined) {
    client = connectionClient(peer)
    connectionClients.set(peer, client)
  }
  return client
}

/** The common name of the client's trusted certificate, unless it has none or several. */
export function certificateNameOf(peer: Peer): string | undefined {
  const name = peer.certificate?.subject?.CN
  return typeof name === 'string' ? name : undefined
}

function connectionClient(peer: Peer): ClientId {
  const { address } = peer
  const name = certificateNameOf(peer)
  if (name !== undefined) return `certificate ${name}`
  // A Unix socket's client has no address.
  return `connection ${address === 'unknown:0' ? `unix:${++unnamedConnections}` : address}`
}
