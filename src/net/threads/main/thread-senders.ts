import { invariant } from '../../../base/errors/errors.js'
import type { Peer } from '../../rpc/call-context.js'
import type { Sender } from '../../rpc/requests/request-limits.js'

/** Immutable, and shared by a connection's requests until their metadata changes. */
export class ThreadSender implements Sender {
  constructor(
    readonly peer: Peer,
    readonly values: ReadonlyMap<string, string>,
    /** See `CallTransport.prefixBytes`. */
    readonly prefixBytes: number,
  ) {}

  metadata(key: string): string | undefined {
    return this.values.get(key)
  }
}

/** The latest sender of each of an I/O thread's connections. */
export class ThreadSenders {
  readonly #senders = new Map<number, ThreadSender>()
  #current: ThreadSender | undefined

  /** The subject of the last `sender` record. */
  get current(): ThreadSender {
    invariant(this.#current !== undefined, 'a request follows its sender')
    return this.#current
  }

  addPeer(id: number, peer: Peer): void {
    this.#senders.set(id, new ThreadSender(peer, new Map(), 0))
  }

  removePeer(id: number): void {
    this.#senders.delete(id)
  }

  onRecord(id: number, prefixBytes: number, metadata: Buffer): void {
    this.#current = this.#senders.get(id)
    const last = this.current
    if (metadata.length === 0 && prefixBytes === last.prefixBytes) return
    const values =
      metadata.length === 0 ? last.values : new Map<string, string>(JSON.parse(metadata.toString()))
    this.#current = new ThreadSender(last.peer, values, prefixBytes)
    this.#senders.set(id, this.#current)
  }
}
