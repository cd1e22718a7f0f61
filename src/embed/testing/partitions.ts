import { MetastoreError } from '../../base/errors/errors.js'
import type { PeerReceiver, Transport } from '../../consensus/driver/index.js'
import type { MemberId } from '../../consensus/raft/index.js'
import type { MemberNetwork } from '../../member/environment.js'
import { processGroupId } from '../../member/peers/peer-host.js'

/** Tracks which members can reach each other. */
export class Partitions {
  #groups: readonly ReadonlySet<MemberId>[] = []

  /** Allows messages only within each group. Unlisted members form one additional group. */
  split(groups: readonly (readonly MemberId[])[]): void {
    this.#groups = groups.map((group) => new Set(group))
  }

  heal(): void {
    this.#groups = []
  }

  connects(one: MemberId, other: MemberId): boolean {
    return this.#groups.every((group) => group.has(one) === group.has(other))
  }
}

/** Partitions the traffic of the store and topics. Process-level requests, such as for status, still pass. */
export function partitionedNetwork(
  network: MemberNetwork,
  reaches: (from: MemberId) => boolean,
): MemberNetwork {
  return {
    ...network,
    openPeers(options, listener) {
      const peers = network.openPeers(options, listener)
      return {
        ...peers,
        transport(groupId) {
          const transport = peers.transport(groupId)
          return groupId === processGroupId ? transport : partitioned(transport, reaches)
        },
      }
    },
  }
}

/**
 * Wraps a transport to drop messages from members for which `reaches` returns false. Their requests
 * fail, but connections stay open.
 */
function partitioned(transport: Transport, reaches: (from: MemberId) => boolean): Transport {
  const check = (from: MemberId): void => {
    if (!reaches(from)) throw new MetastoreError('no-leader')
  }
  async function* whileReached(
    from: MemberId,
    pieces: AsyncIterable<Buffer>,
  ): AsyncIterable<Buffer> {
    for await (const piece of pieces) {
      check(from)
      yield piece
    }
  }
  const receiving = (receiver: PeerReceiver): PeerReceiver => ({
    receive(message) {
      if (reaches(message.from)) receiver.receive(message)
    },
    connected: (peer) => receiver.connected(peer),
    refused(peer) {
      if (reaches(peer)) receiver.refused?.(peer)
    },
    async receiveSnapshot(request, pieces) {
      check(request.from)
      await receiver.receiveSnapshot(request, whileReached(request.from, pieces))
    },
    async handleRequest(from, request, signal) {
      check(from)
      const response = await receiver.handleRequest(from, request, signal)
      check(from)
      return response
    },
  })
  return {
    start: (receiver) => transport.start(receiving(receiver)),
    send: (messages) => transport.send(messages),
    sendSnapshot: (request, pieces, signal) => transport.sendSnapshot(request, pieces, signal),
    sendRequest: (...request) => transport.sendRequest(...request),
    close: () => transport.close(),
  }
}
