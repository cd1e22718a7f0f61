import { CancelSource } from '../../base/async/cancel-signal.js'
import { type SpaceGuard, unguarded } from '../../base/disk/disk-guard.js'
import { SpaceShares } from '../../base/disk/space-shares.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { PeerMessage, Transport } from '../../consensus/driver/index.js'
import type { MemberId } from '../../consensus/raft/index.js'
import { WriteStall } from '../../consensus/wal/write-stall.js'
import { heartbeatGroupId } from './presence.js'
import { encodeRemoval } from './records/record-batch.js'
import type { ReplicaState } from './replica/replica-state.js'

/** The room of a member whose space is not short. */
const ample = Number.POSITIVE_INFINITY
const noticeIntervalMs = 500
const noticeValidMs = 3 * noticeIntervalMs
/** Any entry with records is larger. */
const removalBytes = encodeRemoval({ from: 0, to: 0, bytes: 0 }).length

/** A peer's request to the heartbeat group, which says that its space is short. */
interface Notice {
  readonly roomBytes: number
  readonly untilMs: number
}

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
  readonly #notices = new Map<MemberId, Notice>()
  /** What each topic has appended here since space became short. */
  readonly #shares = new SpaceShares()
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
   * Accounts for an append to a partition that this member leads. While space is short, each topic
   * gets a share of the rest, so that the one that fills the disks stops first.
   * @throws MetastoreError `no-space` unless this member and a majority have room for it
   */
  admitAppend(topicId: number, bytes: number, replica: Pick<ReplicaState, 'replicas'>): void {
    if (this.#options.hasSpaceAlarm?.() === true) throw new MetastoreError('no-space')
    const ownRoom = this.#roomBytes
    const room = Math.min(ownRoom, this.#roomOfMajority(replica))
    const isInShare = room === ample || this.#shares.take(topicId, bytes, room)
    // A rejected append, too, makes the guard look for new space.
    if (this.#guard.admit('rationed-records', isInShare ? bytes : 0) && isInShare) return
    const subject = room < ownRoom ? 'the disks of its followers are' : 'the disk of its leader is'
    const rule = room > 0 && !isInShare ? ', and the topic has used its share of the rest' : ''
    const message = `no space for the partition's records: ${subject} almost full${rule}; delete a topic, lower its retention or free disk space`
    throw new MetastoreError('no-space', message)
  }

  /** Call on every tick. Returns true at intervals while this member's space is short. */
  tick(peers: ReadonlySet<MemberId>): boolean {
    const nowMs = this.#options.clock.nowMs()
    for (const [peer, { untilMs }] of this.#notices) {
      if (untilMs <= nowMs) this.#notices.delete(peer)
    }
    const room = this.#roomBytes
    if (room === ample && this.#notices.size === 0) this.#shares.clear()
    if (nowMs < this.#nextNoticeMs || room === ample) return false
    this.#nextNoticeMs = nowMs + noticeIntervalMs
    for (const peer of peers) void this.#notify(peer, encodeNotice(room))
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
          handleRequest: (from, request, signal) => {
            const roomBytes = isHeartbeats ? decodeNotice(request) : undefined
            return roomBytes === undefined
              ? receiver.handleRequest(from, request, signal)
              : this.#noticed(from, roomBytes)
          },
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

  /** What is left to ration, or {@link ample}. */
  get #roomBytes(): number {
    if (!this.#guard.isLow('records')) return ample
    return Math.max(0, Math.floor(this.#guard.spareBytes('rationed-records')))
  }

  #roomOfMajority(replica: Pick<ReplicaState, 'replicas'>): number {
    if (this.#notices.size === 0) return ample
    const rooms = Float64Array.from(
      replica.replicas,
      (id) => this.#notices.get(id)?.roomBytes ?? ample,
    )
    return rooms.sort()[(rooms.length - 1) >> 1] ?? 0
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

  async #notify(peer: MemberId, notice: Buffer): Promise<void> {
    if (this.#notifying.has(peer)) return
    this.#notifying.add(peer)
    await this.#heartbeats?.sendRequest(peer, notice, this.#closing).catch(() => {})
    this.#notifying.delete(peer)
  }

  async #noticed(from: MemberId, roomBytes: number): Promise<Buffer> {
    this.#notices.set(from, { roomBytes, untilMs: this.#options.clock.nowMs() + noticeValidMs })
    return Buffer.alloc(0)
  }
}

function encodeNotice(roomBytes: number): Buffer {
  return Buffer.from(roomBytes > 0 ? `low-space ${roomBytes}` : 'low-space')
}

/** Returns the sender's room, or undefined for any other request. */
function decodeNotice(request: Buffer): number | undefined {
  const match = /^low-space(?: (\d+))?$/.exec(request.toString('latin1'))
  return match === null ? undefined : Number(match[1] ?? 0)
}
