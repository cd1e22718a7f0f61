import type { LogPosition, PeerMessage, Transport } from '../../consensus/driver/index.js'

/** Whether Raft would prefer a log that ends at `other` to one that ends at `end`. */
export function endsBefore(end: LogPosition, other: LogPosition): boolean {
  return end.term === other.term ? end.index < other.index : end.term < other.term
}

/**
 * Keeps a member from campaigning with, or voting for, a log that lacks an entry that is known to be committed.
 * No such log wins an election unless a voter has lost entries, so a sound cluster is not affected.
 */
export class VoteFloor {
  committed: LogPosition | undefined

  guard(inner: Transport): Transport {
    const passes = (message: PeerMessage) => this.#passes(message)
    return {
      start: (receiver) =>
        inner.start({
          receive: (message) => {
            if (passes(message)) receiver.receive(message)
          },
          connected: (peer) => receiver.connected(peer),
          refused: (peer) => receiver.refused?.(peer),
          receiveSnapshot: (...given) => receiver.receiveSnapshot(...given),
          handleRequest: (...given) => receiver.handleRequest(...given),
        }),
      send: (messages) => inner.send(this.committed ? messages.filter(passes) : messages),
      sendSnapshot: (...given) => inner.sendSnapshot(...given),
      sendRequest: (...given) => inner.sendRequest(...given),
      close: () => inner.close(),
    }
  }

  #passes(message: PeerMessage): boolean {
    if (this.committed === undefined) return true
    if (message.type !== 'pre-vote-request' && message.type !== 'vote-request') return true
    return !endsBefore({ index: message.lastIndex, term: message.lastTerm }, this.committed)
  }
}
