import { CancelSource } from '../../base/async/cancel-signal.js'
import { type SpaceGuard, unguarded } from '../../base/disk/disk-guard.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { PeerMessage, Transport } from '../../consensus/driver/index.js'
import type { MemberId } from '../../consensus/raft/index.js'
import { WriteStall } from '../../consensus/wal/write-stall.js'
import { heartbeatGroupId } from './presence.js'
import { encodeRemoval } from './records/record-batch.js'

/** A request to the heartbeat group. */
const lowSpaceNotice = Buffer.from('low-space')
const noticeIntervalMs = 500
const noticeValidMs = 3 * noticeIntervalMs
/** Any entry with records is larger. */
const removalBytes = encodeRemoval({ from: 0, to: 0, bytes: 0 }).length

export interface PartitionSpaceOptions {
  /** Provides a transport per group. */
  readonly network: { transport(groupId: bigint): Transport }
  readonly clock: Clock
  /** Watches the disk. By default, records may fill it. */
  readonly space?: SpaceGuard | undefined
  /** Whether the NOSPACE alarm is raised. */
  readonly hasSpaceAlarm?: (() => boolean) | undefined
}

/** Keeps records from filling the disk of this member, and of the others that it replicates to. */
export class PartitionSpace {
  readonly stall: WriteStall
  readonly #options: PartitionSpaceOptions
  readonly #guard: SpaceGuard
  /** When each peer's last notice expires. */
  readonly #lowUntilMs = new Map<MemberId, number>()
  readonly #notifying = new Set<MemberId>()
  readonly #closing = new CancelSource()
  #heartbeats: Transport | undefined
  #nextNoticeMs = 0

  constructor(options: PartitionSpaceOptions) {
    this.#options = options
    this.#guard = options.space ?? unguarded
    this.stall = new WriteStall(options.clock, this.#guard)
  }

  /**
   * Accounts for an append to a partition that this member leads.
   * @throws MetastoreError `no-space` unless this member and a majority have room for it
   */
  admitAppend(
    records: readonly Uint8Array[],
    replica: { readonly replicas: readonly MemberId[] },
  ): void {
    if (this.#options.hasSpaceAlarm?.() === true) throw new MetastoreError('no-space')
    const bytes = records.reduce((sum, { length }) => sum + length, 0)
    if (this.#lowUntilMs.size > 0 && !this.#majorityHasRoom(replica.replicas)) {
      throw noRoom('the disks of its followers are')
    }
    if (!this.#guard.admit('records', bytes)) throw noRoom('the disk of its leader is')
  }

  /** Call on every tick. Returns true at intervals while this member's space is short. */
  tick(peers: ReadonlySet<MemberId>): boolean {
    const nowMs = this.#options.clock.nowMs()
    for (const [peer, untilMs] of this.#lowUntilMs) {
      if (untilMs <= nowMs) this.#lowUntilMs.delete(peer)
    }
    if (nowMs < this.#nextNoticeMs || !this.#guard.isLow('records')) return false
    this.#nextNoticeMs = nowMs + noticeIntervalMs
    for (const peer of peers) void this.#notify(peer)
    return true
  }

  /**
   * A group's transport. It drops records that do not fit, and all messages while the log is
   * stalled, so that the other members treat this one as down.
   */
  transport(groupId: bigint): Transport {
    const transport = this.#options.network.transport(groupId)
    const isHeartbeats = groupId === heartbeatGroupId
    if (isHeartbeats) this.#heartbeats = transport
    return {
      start: (receiver) =>
        transport.start({
          receive: (message) => {
            if (this.#admits(message)) receiver.receive(message)
          },
          connected: (peer) => receiver.connected(peer),
          refused: (peer) => receiver.refused?.(peer),
          receiveSnapshot: (request, pieces, ...rest) =>
            receiver.receiveSnapshot(request, this.#whileThereIsRoom(pieces), ...rest),
          handleRequest: (from, request, signal) =>
            isHeartbeats && request.equals(lowSpaceNotice)
              ? this.#noticed(from)
              : receiver.handleRequest(from, request, signal),
        }),
      send: (messages) => {
        if (this.stall.error === undefined) transport.send(messages)
      },
      sendSnapshot: (...snapshot) => transport.sendSnapshot(...snapshot),
      sendRequest: (...request) => transport.sendRequest(...request),
      close: () => transport.close(),
    }
  }

  /** Fails a write that is waiting for space. Idempotent. */
  close(): void {
    this.stall.close()
    this.#closing.abort(new MetastoreError('server-stopped'))
  }

  #majorityHasRoom(replicas: readonly MemberId[]): boolean {
    return 2 * replicas.filter((id) => !this.#lowUntilMs.has(id)).length > replicas.length
  }

  /** Entries without records, such as those of retention, are always accepted. */
  #admits(message: PeerMessage): boolean {
    if (this.stall.error !== undefined) return false
    if (message.type !== 'append-request') return true
    let bytes = 0
    for (const { kind, data } of message.entries) {
      if (kind === 'normal' && data.length > removalBytes) bytes += data.length
    }
    return bytes === 0 || this.#guard.admit('replicated-records', bytes)
  }

  async *#whileThereIsRoom(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const piece of pieces) {
      const fits =
        this.stall.error === undefined && this.#guard.admit('transferred-records', piece.length)
      if (!fits) throw new MetastoreError('no-space')
      yield piece
    }
  }

  async #notify(peer: MemberId): Promise<void> {
    if (this.#notifying.has(peer)) return
    this.#notifying.add(peer)
    await this.#heartbeats?.sendRequest(peer, lowSpaceNotice, this.#closing).catch(() => {})
    this.#notifying.delete(peer)
  }

  async #noticed(from: MemberId): Promise<Buffer> {
    this.#lowUntilMs.set(from, this.#options.clock.nowMs() + noticeValidMs)
    return Buffer.alloc(0)
  }
}

function noRoom(subject: string): MetastoreError {
  const message = `no space for the partition's records: ${subject} almost full; delete a topic, lower its retention or free disk space`
  return new MetastoreError('no-space', message)
}
