import type { Caller } from '../../base/caller.js'
import { type Linked, LinkedSet } from '../../base/collections/collections.js'
import type { Random } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'

/** Bounds memory use when clients log in before every request. */
const maxTokens = 100_000
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
const prefixLength = 16

/** Returns the unguessable part of a token. */
export function randomTokenPrefix(random: Random): string {
  return Array.from({ length: prefixLength }, () => letters[random.below(letters.length)]).join('')
}

/** Returns the index of the log entry that issued the token, or 0 if the token is malformed. */
export function logIndexOf(token: string): number {
  return Number(/^[A-Za-z]+\.(\d{1,16})$/.exec(token)?.[1] ?? 0)
}

/**
 * Refreshing a token reinserts it into the map, so skip that until this fraction of its TTL has
 * elapsed.
 */
const leastUsedPart = 0.01

interface Granted extends Linked {
  readonly token: string
  readonly index: number
  readonly caller: Caller
  expiresAtMs: number
}

/**
 * Tokens issued at login. Each expires after an idle timeout. At the limit, the user with the most
 * tokens loses its least recently used one.
 */
export class SimpleTokens {
  readonly #clock: Clock
  readonly #ttlMs: number
  /** Ordered by expiry. */
  readonly #tokens = new Map<string, Granted>()
  /** Each user's tokens, in the same order. */
  readonly #byUser = new Map<Caller['user'], LinkedSet<Granted>>()
  /** By the log index that granted them. */
  readonly #byIndex = new Map<number, Granted>()

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock
    this.#ttlMs = ttlMs
  }

  add(token: string, caller: Caller): void {
    const nowMs = this.#clock.nowMs()
    for (const old of this.#tokens.values()) {
      if (old.expiresAtMs > nowMs) break
      this.#delete(old)
    }
    if (this.#tokens.size >= maxTokens) this.#evict()
    const expiresAtMs = nowMs + this.#ttlMs
    const index = logIndexOf(token)
    this.#insert({
      token,
      index,
      caller,
      expiresAtMs,
      linkedBefore: undefined,
      linkedAfter: undefined,
    })
  }

  /**
   * Returns the token's caller and refreshes its TTL, or undefined if the token is unknown or
   * expired.
   */
  use(token: string): Caller | undefined {
    const granted = this.#tokens.get(token)
    if (granted === undefined) return undefined
    const leftMs = granted.expiresAtMs - this.#clock.nowMs()
    if (leftMs > this.#ttlMs * (1 - leastUsedPart)) return granted.caller
    this.#delete(granted)
    if (leftMs <= 0) return undefined
    // Not `add`: finding a map's first entry takes time for each entry deleted before it.
    granted.expiresAtMs = this.#clock.nowMs() + this.#ttlMs
    this.#insert(granted)
    return granted.caller
  }

  /** Deletes the token that the log entry at `index` granted, if it still exists. */
  deleteAt(index: number): void {
    const granted = this.#byIndex.get(index)
    if (granted !== undefined) this.#delete(granted)
  }

  deleteOf(user: string): void {
    for (const { token, index } of this.#byUser.get(user) ?? []) {
      this.#tokens.delete(token)
      this.#byIndex.delete(index)
    }
    this.#byUser.delete(user)
  }

  clear(): void {
    this.#tokens.clear()
    this.#byUser.clear()
    this.#byIndex.clear()
  }

  #insert(granted: Granted): void {
    this.#tokens.set(granted.token, granted)
    this.#byIndex.set(granted.index, granted)
    const own = this.#byUser.getOrInsertComputed(granted.caller.user, () => new LinkedSet())
    own.add(granted)
  }

  #delete(granted: Granted): void {
    const { token, index, caller } = granted
    const own = this.#byUser.get(caller.user)
    this.#tokens.delete(token)
    this.#byIndex.delete(index)
    own?.delete(granted)
    if (own?.size === 0) this.#byUser.delete(caller.user)
  }

  #evict(): void {
    const most = this.#byUser
      .values()
      .reduce((left, right) => (right.size > left.size ? right : left))
    if (most.first !== undefined) this.#delete(most.first)
  }
}
