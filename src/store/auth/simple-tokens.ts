import type { Caller } from '../../base/caller.js'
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

interface Granted {
  readonly caller: Caller
  readonly expiresAtMs: number
}

/** Tokens issued at login. Each expires after an idle timeout. */
export class SimpleTokens {
  readonly #clock: Clock
  readonly #ttlMs: number
  /** Ordered by expiry. */
  readonly #tokens = new Map<string, Granted>()

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock
    this.#ttlMs = ttlMs
  }

  add(token: string, caller: Caller): void {
    const nowMs = this.#clock.nowMs()
    for (const [old, { expiresAtMs }] of this.#tokens) {
      if (expiresAtMs > nowMs && this.#tokens.size < maxTokens) break
      this.#tokens.delete(old)
    }
    this.#tokens.set(token, { caller, expiresAtMs: nowMs + this.#ttlMs })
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
    this.#tokens.delete(token)
    if (leftMs <= 0) return undefined
    // Not `add`: finding a map's first entry takes time for each entry deleted before it.
    this.#tokens.set(token, { ...granted, expiresAtMs: this.#clock.nowMs() + this.#ttlMs })
    return granted.caller
  }

  deleteOf(user: string): void {
    for (const [token, granted] of this.#tokens) {
      if (granted.caller.user === user) this.#tokens.delete(token)
    }
  }

  clear(): void {
    this.#tokens.clear()
  }
}
