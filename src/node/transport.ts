import type { CancelSignal } from '../base/cancel-signal.js'
import type { MemberId, Message } from '../raft/index.js'

/** Raft's InstallSnapshot message. The chunks are sent separately. */
export type SnapshotRequest = Extract<Message, { type: 'snapshot-request' }>

interface NodeMessageBase {
  readonly from: MemberId
  readonly to: MemberId
}

/** Messages between nodes that are not Raft's own. They too can be lost, repeated or reordered. */
export type NodeMessage =
  /**
   * A follower forwards proposals to the leader. Each payload is an entry's data: the id of the
   * proposal, and what was proposed.
   */
  | (NodeMessageBase & {
      readonly type: 'proposals'
      /**
       * The term of the leader that may accept them. In a later term this message is out of date,
       * because its sender may have forwarded the proposals to the next leader.
       */
      readonly term: number
      readonly payloads: readonly Uint8Array[]
    })
  /** The leader has not accepted the proposals with these counters, and will not. */
  | (NodeMessageBase & {
      readonly type: 'proposals-refused'
      /** The run of the process that proposed them, as in their ids. */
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
  /** Handles a message. Returns without waiting for anything. */
  receive(message: PeerMessage): void
  /** Called when `peer` appears reachable, which lets a newly started member campaign sooner. */
  connected(peer: MemberId): void
  /**
   * Receives a snapshot. Resolves when it is installed durably, or no longer needed, and rejects if
   * it was not accepted. May stop reading `chunks` before their end. Installing can take minutes
   * after the last chunk; `onProgress` is called every few seconds until then.
   */
  receiveSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    onProgress?: () => void,
  ): Promise<void>
  /**
   * Handles a request of another member. An error reaches that member with its code and message.
   */
  handleRequest(from: MemberId, request: Buffer, signal: CancelSignal): Promise<Buffer>
}

/** Sends messages between the members of a group. */
export interface Transport {
  /** Starts delivering incoming traffic to `receiver`. Called once. */
  start(receiver: PeerReceiver): void
  /**
   * Sends messages, and returns without waiting. The buffers are limited: what does not fit is
   * dropped. Each message can be lost, repeated or reordered. A `snapshot-request` is sent by
   * {@link sendSnapshot}.
   */
  send(messages: readonly PeerMessage[]): void
  /**
   * Sends a snapshot to `request.to`. Resolves and rejects as the receiver's `receiveSnapshot`
   * does, and also rejects when the connection fails. Reads `chunks` only as fast as the receiver,
   * who may get the same bytes in buffers of other sizes. `onProgress` is called when the receiver
   * calls its own.
   */
  sendSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress?: () => void,
  ): Promise<void>
  /**
   * Sends a request to another member and resolves with the response. A failed request may still
   * have been handled.
   * @throws MetastoreError the remote error, or `no-leader` if the member is unreachable
   */
  sendRequest(to: MemberId, request: Buffer, signal: CancelSignal): Promise<Buffer>
  /** Stops receiving, and cancels all requests and snapshots. Idempotent. */
  close(): Promise<void>
}
