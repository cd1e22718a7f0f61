import type { ConnectionOptions } from 'node:tls'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { messageOf } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { NameResolver } from '../../net/dns/index.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import { type ClientCallListener, ClientConnection } from '../../net/rpc/client-connection.js'
import { PeerCluster, PeerClusterRequest } from '../../wire/index.js'
import { DescribeError } from './describe-error.js'
import { PeerService } from './generated/services.js'
import { dialOptions } from './options.js'
import { parsePeerUrl } from './peer-network.js'
import { peerTooOld } from './version-floor.js'

const maxReceiveBytes = 1024 * 1024

/** Only a new connection resolves the name again, and checks the current certificates. */
export const maxReuseMs = 2000

/** When to give up on a request. */
export interface DescribeLimits {
  /** Includes connecting. Default: 5,000. */
  readonly timeoutMs?: number
  readonly signal?: CancelSignal | undefined
}

export interface ClusterDescriberOptions {
  readonly clock: Clock
  /** Returns the options for TLS connections. */
  readonly tls: () => ConnectionOptions
}

interface Dialed {
  readonly connection: ClientConnection
  readonly resolver: NameResolver
  readonly dialedAtMs: number
}

/** Sends Describe requests to one URL, one at a time, and keeps the connection between them. */
export class ClusterDescriber {
  readonly #url: string
  readonly #options: ClusterDescriberOptions
  #dialed: Dialed | undefined
  /** Ends the pending request, whose connection is unusable. */
  #onLost: ((reason: string) => void) | undefined

  constructor(url: string, options: ClusterDescriberOptions) {
    this.#url = url
    this.#options = options
  }

  /**
   * Fetches the cluster ID and member list. If a kept connection turns out to be lost, the request
   * is repeated on a new one, so a request with side effects needs a describer of its own.
   * @throws DescribeError if the request fails; MetastoreError `configuration-invalid` if
   * the URL is invalid
   */
  async describe(
    request: Partial<PeerClusterRequest>,
    { timeoutMs = 5000, signal }: DescribeLimits = {},
  ): Promise<PeerCluster> {
    const { clock } = this.#options
    const deadlineMs = clock.nowMs() + timeoutMs
    const bytes = PeerClusterRequest.encode(PeerClusterRequest.create(request))
    const kept = this.#dialed
    if (kept !== undefined && clock.nowMs() - kept.dialedAtMs < maxReuseMs) {
      try {
        return await this.#call(kept, bytes, timeoutMs, signal)
      } catch (error) {
        // Timers can fire up to a millisecond early.
        const isOver = signal?.aborted || clock.nowMs() >= deadlineMs - 1
        if (isOver || this.#dialed === kept) throw error
      }
    }
    return this.#call(this.#dial(timeoutMs), bytes, deadlineMs - clock.nowMs(), signal)
  }

  /** Closes the kept connection. Call it when no request is pending. Idempotent. */
  close(): void {
    this.#dialed?.connection.destroy()
    this.#dialed?.resolver.close()
    this.#dialed = undefined
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #dial(timeoutMs: number): Dialed {
    this.close()
    const { clock, tls } = this.#options
    const address = parsePeerUrl(this.#url)
    const resolver = new NameResolver(clock)
    const onLost = (reason: string) => {
      if (this.#dialed?.connection !== connection) return
      this.close()
      this.#onLost?.(reason)
    }
    const connection: ClientConnection = new ClientConnection({
      ...address,
      tls: address.isSecure ? tls() : undefined,
      dial: dialOptions(resolver, timeoutMs / 2),
      clock,
      maxReceiveBytes,
      pingIntervalMs: timeoutMs,
      onLost,
      onInternalError: (error) => onLost(messageOf(error)),
    })
    this.#dialed = { connection, resolver, dialedAtMs: clock.nowMs() }
    return this.#dialed
  }

  /** Keeps the connection only if the member has responded. */
  #call(
    { connection }: Dialed,
    request: Buffer,
    timeoutMs: number,
    signal: CancelSignal | undefined,
  ): Promise<PeerCluster> {
    return new Promise((resolve, reject) => {
      let isPending = true
      let response: Buffer | undefined
      const finish = () => {
        isPending = false
        timer.cancel()
        signal?.removeEventListener('abort', cancel)
        this.#onLost = undefined
      }
      const fail = (outcome: CallStatus | string) => {
        if (!isPending) return
        finish()
        const error = new DescribeError(this.#url, outcome)
        if (error.failure.kind !== 'starting') this.close()
        reject(error)
      }
      const cancel = () => fail('request canceled')
      const listener: ClientCallListener = {
        onMessage: (bytes) => {
          response = bytes
        },
        onDrain: () => {},
        onEnd: (status) => {
          if (!isPending) return
          if (status.code !== statusCodes.ok || response === undefined) {
            fail(status)
            return
          }
          try {
            const cluster = PeerCluster.decode(response)
            // Every supported release that lists members also describes its history.
            if (cluster.members.length > 0 && cluster.history === undefined) fail(peerTooOld)
            else resolve(cluster)
            finish()
          } catch (error) {
            fail(`malformed response: ${messageOf(error)}`)
          }
        },
      }
      const timer = this.#options.clock.schedule(timeoutMs, () => fail('request timed out'))
      this.#onLost = fail
      signal?.addEventListener('abort', cancel, { once: true })
      const call = connection.call(PeerService.describe.path, {}, listener)
      if (call === undefined) fail('the connection is closed')
      call?.send(request)
      call?.halfClose()
    })
  }
}
