import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { invariant } from '../../../base/errors/errors.js'
import { type Peer, SocketPeer } from '../../rpc/call-context.js'
import type { Sender } from '../../rpc/requests/request-limits.js'
import { type Channel, records } from '../channel.js'
import type { MainFunctions } from '../protocol.js'
import type { Remote } from '../remote.js'

/** What the main thread knows of a connection. */
interface KnownPeer {
  readonly id: number
  /** The metadata of its latest request. */
  keys: readonly string[]
  values: readonly (string | undefined)[]
}

/** Tells the main thread who sends each request. It repeats nothing that is unchanged. */
export class Senders {
  readonly #channel: Channel
  readonly #main: Remote<MainFunctions>
  readonly #peers = new WeakMap<Peer, KnownPeer>()
  #lastId = 0

  constructor(channel: Channel, main: Remote<MainFunctions>) {
    this.#channel = channel
    this.#main = main
  }

  /** Must directly precede the record that it applies to. */
  announce(sender: Sender, prefixBytes = 0): void {
    const known = this.#peers.get(sender.peer) ?? this.#add(sender.peer)
    const keys = sender.metadataKeys?.()
    invariant(keys !== undefined, 'a transport on an I/O thread lists its metadata')
    const isSame =
      keys.length === known.keys.length &&
      keys.every((key, at) => key === known.keys[at] && sender.metadata(key) === known.values[at])
    let metadata: Buffer = emptyBuffer
    if (!isSame) {
      known.keys = keys
      known.values = keys.map((key) => sender.metadata(key))
      const entries = keys.map((key, at) => [key, known.values[at]])
      metadata = Buffer.from(JSON.stringify(entries.filter(([, value]) => value !== undefined)))
    }
    this.#channel.write(records.sender, known.id, prefixBytes, 0, metadata)
  }

  #add(peer: Peer): KnownPeer {
    invariant(peer instanceof SocketPeer, 'an I/O thread serves only sockets')
    const known = { id: ++this.#lastId, keys: [], values: [] }
    // The parsed certificate among the fields cannot be serialized.
    const certificate = peer.certificate && { ...peer.certificate, certificate: undefined }
    const { address, lacksCertificate } = peer
    this.#main.tell('addPeer', known.id, { address, certificate, lacksCertificate })
    this.#peers.set(peer, known)
    peer.onClose(() => {
      this.#peers.delete(peer)
      this.#main.tell('removePeer', known.id)
    })
    return known
  }
}
