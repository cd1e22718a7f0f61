import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { isAtRevision, putOp } from '../../wire/index.js'
import { readUrgently, Session, type StoreCalls } from '../concurrency/index.js'
import { writeWithLease } from '../lease.js'

export interface RegisteredKeyOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly key: Buffer
  readonly ttlSeconds: number
}

/** The state of a key at one revision. */
export interface Claim {
  readonly revision: number
  /** Undefined if another client has written the key. */
  readonly session: Session | undefined
}

const maxAttempts = 3

/** A key and the leases that one registration has attached it to. */
export class RegisteredKey {
  readonly #options: RegisteredKeyOptions
  /** The current session, and a lost one for as long as the key is still attached to it. */
  readonly #sessions = new Set<Session>()
  /** The revision of our last known write. Only a recovery takes the key back before it. */
  #writtenAt = 0

  constructor(options: RegisteredKeyOptions) {
    this.#options = options
  }

  /**
   * Makes the key hold `value` under a live lease. A key that another client has written since our
   * last write is left alone unless `takesOver` is set. It reads before it writes, so it is safe
   * to repeat after an unknown outcome. Must not be called concurrently.
   * @param onMissing Called if the key does not exist, ahead of the write, which may take long.
   */
  async claim(
    value: Buffer,
    takesOver: boolean,
    signal: CancelSignal,
    onMissing?: () => void,
  ): Promise<Claim> {
    const { calls, key } = this.#options
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const { kvs, header } = await readUrgently(calls, { key }, { signal })
      const [stored] = kvs
      if (stored === undefined) onMissing?.()
      const holder = [...this.#sessions].find(({ lease }) => lease === stored?.lease)
      this.#dropLost(holder)
      const readRevision = header?.revision ?? 0
      const isNewer = stored !== undefined && stored.modRevision > this.#writtenAt
      if (isNewer && holder === undefined && !takesOver) {
        return { revision: readRevision, session: undefined }
      }
      const session = await this.#liveSession(signal)
      if (holder === session && stored?.value.equals(value)) {
        this.#writtenAt = stored.modRevision
        return { revision: readRevision, session }
      }
      const expected = takesOver ? undefined : (stored?.modRevision ?? 0)
      const revision = await this.#write(session, value, expected, signal)
      if (revision === undefined) continue
      this.#writtenAt = revision
      this.#dropLost(session)
      return { revision, session }
    }
    throw new MetastoreError(
      'revision-mismatch',
      `${quote(key.toString())} or its lease kept changing while it was being registered`,
    )
  }

  /** Revokes the leases, which deletes the key unless another client has written it since. */
  async release(): Promise<void> {
    await Promise.all([...this.#sessions].map((session) => session.close()))
  }

  async #liveSession(signal: CancelSignal): Promise<Session> {
    const live = [...this.#sessions].find(({ isEnded }) => !isEnded)
    if (live !== undefined) return live
    const { calls, clock, ttlSeconds } = this.#options
    const session = await Session.open({ calls, clock, ttlSeconds, signal })
    this.#sessions.add(session)
    return session
  }

  /** Spares the key's lease, so that readers see no gap when the key moves to a new one. */
  #dropLost(holder: Session | undefined): void {
    for (const session of this.#sessions) {
      if (!session.isEnded || session === holder) continue
      this.#sessions.delete(session)
      // If this fails, the lease expires.
      session.close().catch(() => {})
    }
  }

  /** Returns the new revision, or undefined if the key has to be read again. */
  async #write(
    session: Session,
    value: Buffer,
    modRevision: number | undefined,
    signal: CancelSignal,
  ): Promise<number | undefined> {
    const { calls, key } = this.#options
    const compare = modRevision === undefined ? [] : [isAtRevision(key, modRevision)]
    try {
      const { succeeded, header } = await writeWithLease(session, (lease) => {
        const put = putOp({ key, value, lease })
        return calls.txn({ compare, success: [put] }, { signal })
      })
      return succeeded ? header?.revision : undefined
    } catch (error) {
      // After `server-stopped`, the read fails over, or fails too if the server is embedded.
      if (hasCode(error, 'lease-not-found', 'server-stopped')) return undefined
      throw error
    }
  }
}
