import { type ByteString, prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { isReservedKey, reservedSpan } from '../../domain/keys/reserved-keys.js'
import { reservedPrefix } from '../../domain/keys/reserved-prefix.js'
import type { Command } from '../../wire/index.js'
import { changesReservedKeys } from './commands/command-rules.js'
import type { KeyIndex } from './key-index/key-index.js'
import { spanOf } from './reads/key-reader.js'
import { Rejection } from './rejection.js'
import { userPrefixVersion } from './release.js'
import { prefixOwnerRow, requiredVersionRow } from './rows/rows.js'
import type { Stage } from './writes/stage.js'

export type PrefixOwner = 'users' | 'topics'

/** All other topic metadata exists only while there are keys in one of these. */
const metadataSpans = ['brokers/', 'topics/'].map((folder) => {
  const { key, rangeEnd } = prefixRange(reservedPrefix + folder)
  return spanOf(key, rangeEnd)
})

/**
 * Decides whether the keys under `__metastore/` are user keys or topic metadata. The owner row says:
 *
 * - `users`: they are user keys, whatever they look like. Flagged entries, a restore and a
 *   migration write this value, alike on all members.
 * - `topics`: the cluster has had a broker or a topic. Stored data may lack the row, so
 *   members may disagree on this value. It only keeps a proposer from setting
 *   `mayUseReservedPrefix`, and never decides the outcome of an entry.
 * - absent: the prefix is reserved if it holds broker or topic keys.
 */
export class PrefixReservation {
  readonly #stage: Stage
  readonly #index: KeyIndex
  #isReserved = false
  #isStale = false

  constructor(stage: Stage, index: KeyIndex) {
    this.#stage = stage
    this.#index = index
    this.refresh()
  }

  /** As of the last commit. */
  get isReserved(): boolean {
    return this.#isReserved
  }

  /** Call when the key index has been loaded. */
  refresh(): void {
    this.#isReserved = this.#owner === 'topics' || this.#hasMetadata
    this.#isStale = false
  }

  /** Call after each commit. */
  committed(): void {
    if (this.#isStale) this.refresh()
  }

  /** Whether the proposer should set `mayUseReservedPrefix` on the command. */
  needsFlag(command: Command): boolean {
    if (this.#isReserved || command.header?.keepsTopics === true) return false
    return changesReservedKeys(this.#index, command)
  }

  /**
   * Call before a command is applied.
   * @throws Rejection `reserved-key`, `reserved-prefix-in-use`
   */
  admit(command: Command): void {
    const { header } = command
    if (header?.keepsTopics === true) this.#admitTopicChange(command)
    else if (changesReservedKeys(this.#index, command)) {
      this.#admitUserChange(header?.mayUseReservedPrefix === true)
    }
  }

  /**
   * For use before the first broker is proposed. Unlike {@link admit}, it also rejects user keys
   * that were restored from a snapshot without an owner row.
   * @throws Rejection `reserved-prefix-in-use`
   */
  requireReservable(): void {
    if (this.#owner !== 'topics' && !this.#hasMetadata && this.#hasKeys) throw this.#inUse()
  }

  #admitUserChange(hasFlag: boolean): void {
    // A range deletion has no flag if its proposer did not see these keys yet.
    if (this.#hasUserKeys) return
    if (!hasFlag || this.#hasMetadata) throw new Rejection('reserved-key')
    this.#setOwner('users')
  }

  #admitTopicChange({ deleteRange }: Command): void {
    this.#isStale = true
    if (deleteRange !== undefined) {
      // Only `reset()` of a test server deletes outside a transaction. It releases the prefix too.
      if (this.#owner === 'topics') this.#stage.delete(prefixOwnerRow)
    } else if (this.#hasUserKeys) throw this.#inUse()
    else if (this.#owner === 'users') this.#stage.delete(prefixOwnerRow)
    else if (this.#owner === undefined && this.#hasMetadata) this.#setOwner('topics')
  }

  #setOwner(owner: PrefixOwner): void {
    if (owner !== this.#owner) this.#stage.set(prefixOwnerRow, Buffer.from(owner))
    this.#isStale = true
  }

  get #owner(): PrefixOwner | undefined {
    return this.#stage.get(prefixOwnerRow)?.toString() as PrefixOwner | undefined
  }

  get #hasKeys(): boolean {
    return this.#index.count(reservedSpan) > 0
  }

  get #hasUserKeys(): boolean {
    return this.#owner === 'users' && this.#hasKeys
  }

  get #hasMetadata(): boolean {
    return this.#owner !== 'users' && metadataSpans.some((span) => this.#index.count(span) > 0)
  }

  #inUse(): Rejection {
    let key = ''
    const walk = { revision: this.#index.newestRevision, limit: Number.POSITIVE_INFINITY }
    this.#index.walk(reservedSpan, walk, (record) => {
      key = this.#index.records.key(record).toString()
      return false
    })
    return new Rejection(
      'reserved-prefix-in-use',
      `topics need the prefix ${reservedPrefix}, but it contains other keys, such as ${excerpt(key)}: move or delete all keys under it, then try again`,
    )
  }
}

/** Records who owns the prefix in a state that is built from a backup. */
export class RestoredPrefix {
  readonly #liveKeys = new Set<ByteString>()

  /** Call with every change, in order. */
  add(key: Uint8Array, isDeletion: boolean): void {
    if (!isReservedKey(key)) return
    if (isDeletion) this.#liveKeys.delete(toByteString(key))
    else this.#liveKeys.add(toByteString(key))
  }

  get hasKeys(): boolean {
    return this.#liveKeys.size > 0
  }

  finish(stage: Stage, owner: PrefixOwner | undefined): void {
    if (owner === undefined || (owner === 'users' && !this.hasKeys)) return
    stage.set(prefixOwnerRow, Buffer.from(owner))
    // Members must agree on the required version, so it follows the owner.
    if (owner === 'users') stage.set(requiredVersionRow, Buffer.from(userPrefixVersion))
  }
}
