/**
 * Keepalive times are counted in timer ticks, so that a pause of this process does not count
 * against its clients.
 */
export interface KeepaliveTicks {
  /** Full ticks without incoming data before a ping. */
  readonly idleTicks: number
  /** Ticks to wait for incoming data after a ping. */
  readonly replyTicks: number
}

const minTickMs = 100
const maxTickMs = 10_000

/** Chooses a tick length. Neither time is ever cut short. */
export function keepaliveSchedule(
  intervalMs: number,
  timeoutMs: number,
): KeepaliveTicks & { readonly tickMs: number } {
  const tickMs = Math.min(Math.max(Math.min(intervalMs, timeoutMs) / 4, minTickMs), maxTickMs)
  return {
    tickMs,
    idleTicks: Math.ceil(intervalMs / tickMs),
    // After a pause, timers run before sockets are read. The second tick gives the reply its turn.
    replyTicks: Math.max(Math.ceil(timeoutMs / tickMs), 2),
  }
}

/** Decides when to ping an idle client and when the ping has timed out. */
export class Keepalive {
  #silentTicks = 0

  /** Any incoming data shows that the client is alive. */
  onReceived(): void {
    this.#silentTicks = 0
  }

  tick({ idleTicks, replyTicks }: KeepaliveTicks): 'wait' | 'ping' | 'close' {
    const ticksSincePing = this.#silentTicks++ - idleTicks
    if (ticksSincePing === 0) return 'ping'
    return ticksSincePing < replyTicks ? 'wait' : 'close'
  }
}

const maxEarlyPings = 2

/** The minimum interval between pings on a connection without open streams. */
const idlePingIntervalMs = 2 * 60 * 60 * 1000

/** Allows for network jitter when a client pings at exactly the minimum interval. */
const tolerance = 0.9

/** gRPC's server-side limit on client pings (gRFC A8). */
export class PingPolicy {
  readonly #minIntervalMs: number
  #lastPingMs = Number.NEGATIVE_INFINITY
  #earlyPings = 0

  /** An interval of 0 allows all pings. */
  constructor(minIntervalMs: number) {
    this.#minIntervalMs = minIntervalMs
  }

  /**
   * Records a ping, and returns false if the client must be disconnected. A response since the last
   * ping clears the count, because clients ping after receiving data to estimate the bandwidth.
   */
  allows(nowMs: number, hasStreams: boolean, hasResponded: boolean): boolean {
    if (this.#minIntervalMs === 0) return true
    const elapsedMs = nowMs - this.#lastPingMs
    this.#lastPingMs = nowMs
    const requiredMs = hasStreams ? this.#minIntervalMs * tolerance : idlePingIntervalMs
    if (hasResponded) this.#earlyPings = 0
    else if (elapsedMs < requiredMs) this.#earlyPings++
    return this.#earlyPings <= maxEarlyPings
  }
}
