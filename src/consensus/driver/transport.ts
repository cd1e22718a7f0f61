import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import type { MemberId, Message } from '../raft/index.js'

/** Raft's InstallSnapshot message. The chunks are sent separately. */
export type SnapshotRequest = Extract<Message, { type: 'snapshot-request' }>

interface NodeMessageBase {
  readonly from: MemberId
  readonly to: MemberId
}

/**
 * Node-level messages outside the Raft protocol. They may also be lost, duplicated or reordered.
 */
export type NodeMessage =
  /**
   * Proposals forwarded from a follower to the leader. Each payload is entry data: the proposal ID
   * followed by the proposed bytes.
   */
  | (NodeMessageBase & {
      readonly type: 'proposals'
      /**
       * The only term in which the leader may accept them. In a later term the message is stale,
       * because the sender may have forwarded the proposals to the new leader.
       */
      readonly term: number
      readonly payloads: readonly Uint8Array[]
    })
  /** The leader has not accepted the proposals with these counters, and will not. */
  | (NodeMessageBase & {
      readonly type: 'proposals-refused'
      /** The proposer's run, as in the proposal IDs. */
      readonly run: number
      readonly counters: readonly number[]
      readonly reason: 'no-leader' | 'too-many-requests'
    })
  /**
   * A follower asks for the index that it must have applied before its reads are linearizable. Each
   * attempt has a new id.
   */
  | (NodeMessageBase & {
      readonly type: 'read-index-request'
      /** The sender's term. */
      readonly term: number
      readonly run: number
      readonly requestId: number
    })
  | (NodeMessageBase & {
      readonly type: 'read-index-response'
      readonly run: number
      readonly requestId: number
      readonly index: number
    })
  /**
   * Signals that the sender's process is alive. Replaces heartbeats for idle groups and belongs to
   * no group.
   */
  | (NodeMessageBase & {
      readonly type: 'process-heartbeat'
      readonly run: number
    })

export type PeerMessage = Message | NodeMessage

export function isNodeMessage(message: PeerMessage): message is NodeMessage {
  switch (message.type) {
    case 'proposals':
    case 'proposals-refused':
    case 'read-index-request':
    case 'read-index-response':
    case 'process-heartbeat':
      return true
    default:
      return false
  }
}

/** Handles a member's incoming traffic. */
export interface PeerReceiver {
  /** Handles a message without blocking. */
  receive(message: PeerMessage): void
  /**
   * Called when `peer` becomes reachable, or traffic to it moves to another connection. Earlier
   * messages to it may have been lost.
   */
  connected(peer: MemberId): void
  /**
   * Called when the connections to and from `peer` have closed and a new one was refused, so its process has
   * probably exited. This is a hint: it may be wrong, repeated or missing.
   */
  refused?(peer: MemberId): void
  /**
   * Receives a snapshot. Resolves once it is durably installed or no longer needed, and rejects if
   * it is not accepted. May stop reading `chunks` early. Installation can take minutes after the
   * last chunk; `onProgress` is called every few seconds until it completes.
   */
  receiveSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    onProgress?: () => void,
  ): Promise<void>
  /** Handles a request from a peer. Errors are returned to the peer with their code and message. */
  handleRequest(from: MemberId, request: Buffer, signal: CancelSignal): Promise<Buffer>
}

/** Sends messages between the members of a group. */
export interface Transport {
  /** Starts delivering incoming traffic to `receiver`. Called once. */
  start(receiver: PeerReceiver): void
  /**
   * Sends messages without blocking, dropping them if the buffers are full. Messages may be lost,
   * duplicated or reordered. Use {@link sendSnapshot} for a `snapshot-request`.
   */
  send(messages: readonly PeerMessage[]): void
  /**
   * Sends a snapshot to `request.to`. Settles with the result of the receiver's `receiveSnapshot`,
   * and also rejects if the connection fails. `chunks` is read with backpressure, and chunk
   * boundaries are not preserved. `onProgress` relays the receiver's progress reports.
   */
  sendSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress?: () => void,
  ): Promise<void>
  /**
   * Sends a request to another member and resolves with the response. A failed request may still
   * have been handled. Requests that wait for a slot take turns by `client`.
   * @throws MetastoreError the remote error, or `no-leader` if the member is unreachable
   */
  sendRequest(
    to: MemberId,
    request: Buffer,
    signal: CancelSignal,
    client?: ClientId,
  ): Promise<Buffer>
  /** Stops receiving, and cancels all requests and snapshots. Idempotent. */
  close(): Promise<void>
}
