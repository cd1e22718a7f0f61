import type { Clock } from '../../base/time/clock.js'

/** The stream window of a connection without a grant, and so all that its waiting requests hold. */
export const narrowWindowBytes = 16 * 1024
/** Half of a connection window is always open, so the smallest one still matches etcd's 64 KiB. */
const minConnectionBytes = 128 * 1024
/** Memory is short once waiting requests hold this part of the capacity beyond their narrow windows. */
const shortFraction = 1 / 4
/** Data that arrives within this time is one burst. A connection that has had none since is idle. */
const burstMs = 1000

/**
 * With wide stream windows, a client can send its whole connection window before it learns that
 * memory is short. So a server grants them only while those windows add up to its capacity.
 */
export class WindowGrants {
  /** What waiting requests hold beyond a narrow window each. */
  excessBytes = 0
  readonly #capacity: number
  /** The least recently active is first. */
  readonly #grants = new Map<ReceiveWindow, number>()
  #grantedBytes = 0

  constructor(capacity = Number.POSITIVE_INFINITY) {
    this.#capacity = capacity
  }

  get isShort(): boolean {
    return this.excessBytes > this.#capacity * shortFraction
  }

  /** Whether `bytes` can go to a connection that has shown no need for them. */
  canSpare(bytes: number): boolean {
    return this.#grantedBytes + bytes <= this.#capacity / 2
  }

  /** Replaces a window's grant, narrowing idle connections to make room. Returns whether it has one. */
  renew(window: ReceiveWindow, bytes: number): boolean {
    const grows = bytes > (this.#grants.get(window) ?? 0)
    this.release(window)
    if (grows && this.isShort) return false
    for (const other of this.#grants.keys()) {
      if (this.#grantedBytes + bytes <= this.#capacity) break
      if (!other.isIdle) return false
      other.narrow()
    }
    this.#grants.set(window, bytes)
    this.#grantedBytes += bytes
    return true
  }

  release(window: ReceiveWindow): void {
    this.#grantedBytes -= this.#grants.get(window) ?? 0
    this.#grants.delete(window)
  }
}

export interface WindowOwner extends Pick<Clock, 'nowMs'> {
  /** The largest connection window. */
  readonly maxBytes: number
  /** Whether any stream holds back its sender. */
  hasWaitingStreams(): boolean
  /** Advertises wide or narrow stream windows. */
  setWide(isWide: boolean): void
  /** Adds to the connection window. */
  credit(bytes: number): void
}

/**
 * One connection's flow control. Its window grows with the bursts that it sends, and is replenished
 * as they arrive, so that a waiting request never holds up keep-alives or other streams.
 */
export class ReceiveWindow {
  /** The connection window. */
  sizeBytes: number
  isWide: boolean
  readonly #grants: WindowGrants
  readonly #owner: WindowOwner
  #uncreditedBytes = 0
  #unreviewedBytes = 0
  #burstBytes = 0
  #burstStartMs = Number.NEGATIVE_INFINITY

  constructor(grants: WindowGrants, owner: WindowOwner) {
    this.#grants = grants
    this.#owner = owner
    this.sizeBytes = grants.canSpare(owner.maxBytes) ? owner.maxBytes : minConnectionBytes
    this.isWide = grants.renew(this, this.sizeBytes)
  }

  get isIdle(): boolean {
    return this.#owner.nowMs() - this.#burstStartMs > 2 * burstMs
  }

  onData(bytes: number): void {
    this.#uncreditedBytes += bytes
    this.#unreviewedBytes += bytes
    if (this.#unreviewedBytes >= narrowWindowBytes) this.#review()
    if (this.#uncreditedBytes * 2 < this.sizeBytes) return
    this.#owner.credit(this.#uncreditedBytes)
    this.#uncreditedBytes = 0
  }

  narrow(): void {
    this.#grants.release(this)
    this.#setWide(false)
  }

  #review(): void {
    const nowMs = this.#owner.nowMs()
    const isNewBurst = nowMs - this.#burstStartMs > burstMs
    if (isNewBurst) this.#burstStartMs = nowMs
    this.#burstBytes = (isNewBurst ? 0 : this.#burstBytes) + this.#unreviewedBytes
    this.#unreviewedBytes = 0
    const before = this.sizeBytes
    if (this.#burstBytes * 2 >= before) this.sizeBytes = Math.min(4 * before, this.#owner.maxBytes)
    const addedBytes = this.sizeBytes - before
    const asks = this.isWide
      ? isNewBurst || addedBytes > 0
      : isNewBurst && !this.#owner.hasWaitingStreams()
    // The client must learn of narrower streams before it gets a larger window.
    if (asks) this.#setWide(this.#grants.renew(this, this.sizeBytes))
    if (addedBytes > 0) this.#owner.credit(addedBytes)
  }

  #setWide(isWide: boolean): void {
    if (isWide === this.isWide) return
    this.isWide = isWide
    this.#owner.setWide(isWide)
  }
}
