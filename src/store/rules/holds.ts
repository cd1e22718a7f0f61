import { abortable, writeCanceledError } from '../../base/async/cancel-signal.js'
import { type ByteString, prefixEnd } from '../../base/encoding/bytes.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { Command } from '../../wire/index.js'
import type { KeyRange } from '../mvcc/index.js'
import type { SchemaAttempt } from '../mvcc/rules/rule.js'
import type { QueuedWrite, QueueLoad, WaitingRoom } from './waiting-room.js'
import { writtenKeys } from './written-keys.js'

/** Covers the round trips of an attempt. */
const minHoldMs = 500
/** Below the usual deadline of a write, 5 s. */
const maxHoldMs = 3000

interface Hold {
  readonly keys: KeyRange
  readonly load: QueueLoad
  readonly ended: PromiseWithResolvers<void>
  /** Renewals do not extend it beyond this. */
  readonly latestEndMs: number
  timer?: Timer
}

/** The hold for the next attempt, given how long this one's check took. It is 0 if none would suffice. */
export function holdMsFor(checkMs: number): number {
  return checkMs > maxHoldMs ? 0 : Math.min(minHoldMs + 2 * Math.ceil(checkMs), maxHoldMs)
}

/**
 * Holds back this member's writes under a prefix whose new schema has lost a race, until the schema
 * is set or the hold expires. Holds are advisory: only apply keeps a prefix valid.
 */
export class Holds {
  readonly #clock: Clock
  readonly #room: WaitingRoom
  readonly #holds = new Map<ByteString, Hold>()
  readonly #waited = new WeakSet<Command>()
  #isClosed = false

  constructor(clock: Clock, room: WaitingRoom) {
    this.#clock = clock
    this.#room = room
  }

  record({ prefix, isConflict, holdMs }: SchemaAttempt): void {
    if (!isConflict) this.#end(prefix)
    else if (holdMs > 0 && !this.#isClosed) this.#renew(prefix, holdMs)
  }

  /** Whether the command could change a key under a held prefix. */
  covers(command: Command): boolean {
    return this.#holds.size > 0 && this.#holdsOf(command).length > 0
  }

  /**
   * Waits for the current holds, unless the command has waited before. A hold without room ends, so
   * that no write fails. The write passes a hold unless that encloses all the `lanes` that it
   * occupies, because it would otherwise delay the writes of other prefixes.
   */
  async wait(
    command: Command,
    write: QueuedWrite,
    lanes: readonly ByteString[] = [],
  ): Promise<void> {
    if (this.#waited.has(command)) return
    for (const [prefix, hold] of this.#holdsOf(command)) {
      if (this.#holds.get(prefix) !== hold) continue
      if (!lanes.every((lane) => lane.startsWith(prefix))) continue
      if (!this.#room.hasRoom(hold.load, write)) this.#end(prefix)
      this.#waited.add(command)
      const ended = abortable(hold.ended.promise, write.signal, writeCanceledError)
      await this.#room.wait(hold.load, write, ended)
    }
  }

  /** Ends all holds, and begins no more. */
  close(): void {
    this.#isClosed = true
    for (const prefix of this.#holds.keys()) this.#end(prefix)
  }

  #holdsOf(command: Command) {
    const written = writtenKeys(command)
    return [...this.#holds].filter(([, { keys }]) => written.overlaps(keys))
  }

  #renew(prefix: ByteString, holdMs: number): void {
    const nowMs = this.#clock.nowMs()
    const hold = this.#holds.getOrInsertComputed(prefix, () => ({
      keys: { start: prefix, end: prefixEnd(prefix) },
      load: { writes: 0, bytes: 0 },
      ended: Promise.withResolvers(),
      latestEndMs: nowMs + maxHoldMs,
    }))
    hold.timer?.cancel()
    const leftMs = Math.max(Math.min(holdMs, hold.latestEndMs - nowMs), 0)
    hold.timer = this.#clock.schedule(leftMs, () => this.#end(prefix))
  }

  #end(prefix: ByteString): void {
    const hold = this.#holds.get(prefix)
    this.#holds.delete(prefix)
    hold?.timer?.cancel()
    hold?.ended.resolve()
  }
}
