import { type ClientId, connectionOf, programClient } from '../../base/budgets/fair-queue.js'
import type { Caller } from '../../base/caller.js'
import type { Peer } from './call-context.js'
import { inProcessPeer } from './in-process-peer.js'

interface Named {
  readonly connection: string
  readonly user: string | undefined
  readonly team: string | undefined
  readonly client: ClientId
}

/** Each connection's last ID. */
const names = new WeakMap<Peer, Named>()
let unnamedConnections = 0

/** A client is a connection. Its identity is its team, or else its user, or else its certificate name. */
export function clientOf(peer: Peer, caller: Caller | undefined): ClientId {
  const user = caller?.user
  const team = caller?.team
  const last = names.get(peer)
  if (last !== undefined && last.user === user && last.team === team) return last.client
  const connection = last?.connection ?? connectionName(peer)
  const identity = team === undefined ? identityName(peer, user) : `team ${team}`
  const client = identity === undefined ? connection : connectionOf(identity, connection)
  names.set(peer, { connection, user, team, client })
  return client
}

/** The common name of the client's trusted certificate, unless it has none or several. */
export function certificateNameOf(peer: Peer): string | undefined {
  const name = peer.certificate?.subject?.CN
  return typeof name === 'string' ? name : undefined
}

function identityName(peer: Peer, user: string | undefined): string | undefined {
  if (user !== undefined) return `user ${user}`
  // Strangers share one identity, so that opening more connections gains them nothing.
  if (peer.lacksCertificate) return 'no certificate'
  const name = certificateNameOf(peer)
  return name === undefined ? undefined : `certificate ${name}`
}

function connectionName(peer: Peer): string {
  if (peer === inProcessPeer) return programClient
  const { address } = peer
  // A Unix socket's client has no address.
  return `connection ${address === 'unknown:0' ? `unix:${++unnamedConnections}` : address}`
}
