/** Timeouts on the peer path. Operators raise the election timeout for slow networks, so all follow it. */
export interface PeerTimeouts {
  /** For the name lookup and the TCP, TLS and member handshakes together, before backoff. */
  readonly connectTimeoutMs: number
  readonly pingIntervalMs: number
  /** For a request at startup, including its connection, before backoff. */
  readonly requestTimeoutMs: number
  /** For the TLS handshake of an incoming connection. */
  readonly handshakeTimeoutMs: number
}

/** A longer timeout would delay reconnecting after a partition that drops packets. */
export const maxTimeoutDoublings = 2

export function peerTimeouts(electionTimeoutMs: number): PeerTimeouts {
  const connectTimeoutMs = 1000 + electionTimeoutMs
  return {
    connectTimeoutMs,
    pingIntervalMs: Math.max(2000, electionTimeoutMs),
    requestTimeoutMs: Math.max(5000, 3000 + 2 * electionTimeoutMs),
    handshakeTimeoutMs: Math.max(10_000, backedOffMs(connectTimeoutMs, maxTimeoutDoublings)),
  }
}

/** Returns the timeout for the attempt that follows `timeouts` consecutive timeouts. */
export function backedOffMs(timeoutMs: number, timeouts: number): number {
  return timeoutMs * 2 ** Math.min(timeouts, maxTimeoutDoublings)
}
