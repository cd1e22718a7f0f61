import { hasCode } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { CallEnd } from '../../net/rpc/client-connection.js'
import { LeaseService } from '../../wire/generated/services.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../wire/index.js'
import type { Link } from './channel.js'
import { connectionLost, type GrpcCall } from './grpc-call.js'
import { type CallReceiver, errorOf, type StartCall } from './open-call.js'

const { path } = LeaseService.leaseKeepAlive
const succeeded: CallEnd = { code: 0, message: '', refused: false }

/** How long a renewal waits for its response before it is repeated on the standby stream. */
const standbyDelayMs = 200
/** Replaces an unused standby stream before nginx's idle timeout of 60 s closes it. */
const maxStandbyAgeMs = 15_000
/** The longest that the standby stream stays open without a grant or renewal. */
const maxStandbyIdleMs = 45_000
/** The lowest stream limit that RFC 9113 recommends. With more calls, a new stream may wait. */
const usualStreamLimit = 100

interface Renewal {
  readonly id: bigint
  readonly receiver: CallReceiver
  call?: KeepAliveCall
}

/**
 * Sends the lease renewals of a client on a shared stream, which is open while any is in flight.
 *
 * At a proxy's stream limit, a new stream waits behind the client's other requests, so a late
 * renewal is repeated on a standby stream that is already open. That one is not used all the time,
 * because while a stream that has renewed a lease is open, `etcd grpc-proxy` renews the lease on its
 * own schedule and delays responses by up to a third of the TTL.
 */
export class KeepAliveStream {
  readonly #clock: Clock
  #call: KeepAliveCall | undefined
  #standby: StandbyCall | undefined
  #standbyOpenedAtMs = 0
  #expiry: { readonly atMs: number; readonly timer: Timer } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Call before a grant is sent. Streams open in order, so the standby is open once it succeeds.
   * @throws MetastoreError `unreachable` if the connection takes no more calls
   */
  prepare(link: Link, ttlSeconds: number): void {
    if (!this.#standby?.isOpenOn(link)) this.#replaceStandby(link)
    this.#keepStandby(ttlSeconds)
  }

  /**
   * Call before any other request is sent, so that the standby is the first stream of a new
   * connection. nginx closes a connection after 1,000 requests, even in the middle of a burst.
   * @throws MetastoreError `unreachable` if the connection takes no more calls
   */
  follow(link: Link): void {
    if (this.#standby?.isOn(link) === false) this.#replaceStandby(link)
  }

  /** Returns a function that starts a renewal, which then behaves like a unary request. */
  renewalOn(link: Link, id: bigint): StartCall {
    return (receiver) => {
      let isSettled = false
      const onResponse = (bytes: Buffer): void => {
        if (isSettled) return
        isSettled = true
        this.#keepStandby(LeaseKeepAliveResponse.decode(bytes).ttl)
        receiver.onMessage(bytes)
        receiver.onEnd(succeeded)
      }
      const renewal: Renewal = {
        id,
        receiver: {
          onMessage: (bytes) => {
            this.#refreshStandby(link)
            onResponse(bytes)
          },
          onEnd: (end) => {
            timer.cancel()
            if (isSettled) return
            isSettled = true
            receiver.onEnd(end)
          },
        },
      }
      const cancel = (): void => {
        isSettled = true
        timer.cancel()
        renewal.call?.abandon(renewal)
      }
      this.prepare(link, 0)
      if (!this.#call?.accepts(link, id)) this.#call = new KeepAliveCall(link)
      this.#call.add(renewal)
      let timer = this.#clock.schedule(standbyDelayMs, () => {
        if (!this.#standby?.isOpenOn(link)) return
        this.#standby.renew(id, (bytes) => {
          if (isSettled) return
          // If the other response follows closely, it shows that new streams do not wait.
          timer = this.#clock.schedule(standbyDelayMs, cancel)
          onResponse(bytes)
        })
      })
      return { pause: () => {}, resume: () => {}, cancel }
    }
  }

  /** Closes the standby stream. Idempotent. */
  close(): void {
    this.#expiry?.timer.cancel()
    this.#expiry = undefined
    this.#standby?.close()
    this.#standby = undefined
  }

  /** Call when a new stream got a response, so that a replacement is unlikely to wait. */
  #refreshStandby(link: Link): void {
    if (!this.#standby?.isOpenOn(link) || link.connection.callCount >= usualStreamLimit) return
    const isOld = this.#clock.nowMs() - this.#standbyOpenedAtMs >= maxStandbyAgeMs
    if (!isOld && !this.#standby.wasUsed) return
    try {
      this.#replaceStandby(link)
    } catch {
      // The connection is closing. The next renewal opens a standby stream on another.
    }
  }

  #replaceStandby(link: Link): void {
    this.#standby?.close()
    this.#standby = new StandbyCall(link)
    this.#standbyOpenedAtMs = this.#clock.nowMs()
  }

  #keepStandby(ttlSeconds: number): void {
    const durationMs = Math.min(Math.max(ttlSeconds, 2) * 1000, maxStandbyIdleMs)
    const atMs = this.#clock.nowMs() + durationMs
    if (this.#expiry !== undefined && this.#expiry.atMs >= atMs) return
    this.#expiry?.timer.cancel()
    this.#expiry = { atMs, timer: this.#clock.schedule(durationMs, () => this.close()) }
  }
}

function isSameLink(a: Link, b: Link): boolean {
  return a.connection === b.connection && a.metadata.token === b.metadata.token
}

/**
 * A LeaseKeepAlive stream that opens before it is needed. Its errors, such as an idle timeout or an
 * expired token, fail no renewal, because each is also in flight on another stream.
 */
class StandbyCall {
  readonly #link: Link
  readonly #call: GrpcCall
  readonly #pending = new Map<bigint, (response: Buffer) => void>()
  #isOpen = true
  wasUsed = false

  /** @throws MetastoreError `unreachable` if the connection takes no more calls */
  constructor(link: Link) {
    this.#link = link
    this.#call = link.connection.call(
      // The other stream of a renewal keeps a closing connection open for as long as it matters.
      { path, metadata: link.metadata, staysOpen: true, isStandby: true },
      {
        onMessage: (bytes) => {
          const { id } = LeaseKeepAliveResponse.decode(bytes)
          const onResponse = this.#pending.get(id)
          this.#pending.delete(id)
          onResponse?.(bytes)
        },
        onEnd: () => {
          this.#isOpen = false
        },
      },
    )
  }

  isOn(link: Link): boolean {
    return isSameLink(link, this.#link)
  }

  isOpenOn(link: Link): boolean {
    return this.#isOpen && this.isOn(link)
  }

  /** Does nothing while a response for the lease is due, which must not confirm a later renewal. */
  renew(id: bigint, onResponse: (response: Buffer) => void): void {
    if (this.#pending.has(id)) return
    this.wasUsed = true
    this.#pending.set(id, onResponse)
    this.#call.send(LeaseKeepAliveRequest.encode({ id }))
  }

  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    if (this.#pending.size === 0) this.#call.halfClose()
    else this.#call.cancel()
  }
}

/**
 * One LeaseKeepAlive stream. It renews each lease only once, so a late response cannot confirm a
 * later renewal. `etcd grpc-proxy` would also delay a second response by up to a third of the TTL.
 */
class KeepAliveCall {
  readonly #link: Link
  readonly #sent = new Set<bigint>()
  readonly #pending = new Map<bigint, Renewal>()
  #call: GrpcCall | undefined

  constructor(link: Link) {
    this.#link = link
  }

  accepts(link: Link, id: bigint): boolean {
    return isSameLink(link, this.#link) && this.#pending.size > 0 && !this.#sent.has(id)
  }

  /** @throws MetastoreError `unreachable` if the connection takes no more calls */
  add(renewal: Renewal): void {
    const message = LeaseKeepAliveRequest.encode({ id: renewal.id })
    const { connection, metadata } = this.#link
    this.#call?.send(message)
    this.#call ??= connection.call(
      { path, metadata, message, staysOpen: true },
      { onMessage: (bytes) => this.#receive(bytes), onEnd: (end) => this.#end(end) },
    )
    renewal.call = this
    this.#sent.add(renewal.id)
    this.#pending.set(renewal.id, renewal)
  }

  abandon({ id }: Renewal): void {
    if (this.#pending.delete(id) && this.#pending.size === 0) this.#call?.cancel()
  }

  #receive(bytes: Buffer): void {
    const { id } = LeaseKeepAliveResponse.decode(bytes)
    const renewal = this.#pending.get(id)
    if (renewal === undefined) return
    this.#pending.delete(id)
    // No sooner, because `etcd grpc-proxy` drops the responses of a half-closed stream.
    if (this.#pending.size === 0) this.#call?.halfClose()
    renewal.receiver.onMessage(bytes)
    renewal.receiver.onEnd(succeeded)
  }

  #end(end: CallEnd): void {
    const renewals = [...this.#pending.values()]
    this.#pending.clear()
    if (renewals.length > 1 && hasCode(errorOf(end), 'permission-denied')) {
      // One forbidden lease ends the whole stream. Bisecting finds it, and renews the others.
      this.#resend(renewals.splice(0, renewals.length >> 1))
      this.#resend(renewals)
    } else {
      for (const { receiver } of renewals) receiver.onEnd(end)
    }
  }

  #resend(renewals: readonly Renewal[]): void {
    const call = new KeepAliveCall(this.#link)
    for (const renewal of renewals) {
      try {
        call.add(renewal)
      } catch {
        renewal.receiver.onEnd(connectionLost)
      }
    }
  }
}
