import type { ConnectionOptions } from 'node:tls'
import type { CancelSignal } from '../../base/cancel-signal.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { NameResolver } from '../../net/dns/index.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import { type ClientCallListener, ClientConnection } from '../../net/rpc/client-connection.js'
import { PeerCluster, PeerClusterRequest } from '../../wire/index.js'
import { incompatiblePeer, isFromFirstRelease } from './compatibility.js'
import { PeerService } from './generated/services.js'
import { dialOptions } from './options.js'
import { parsePeerUrl } from './peer-network.js'

const maxReceiveBytes = 1024 * 1024

/** When to give up on a request. */
export interface DescribeLimits {
  /** Includes connecting. Default: 5,000. */
  readonly timeoutMs?: number
  readonly signal?: CancelSignal | undefined
}

export interface DescribeClusterOptions extends DescribeLimits {
  readonly clock: Clock
  /** Returns the options for TLS connections. */
  readonly tls: () => ConnectionOptions
}

/**
 * Fetches the cluster ID and member list from the member at `url`.
 * @throws MetastoreError `no-leader` if it does not respond; `configuration-invalid` if the URL is
 * invalid
 */
export function describeCluster(
  url: string,
  request: Partial<PeerClusterRequest>,
  { clock, tls, timeoutMs = 5000, signal }: DescribeClusterOptions,
): Promise<PeerCluster> {
  const address = parsePeerUrl(url)
  return new Promise((resolve, reject) => {
    const resolver = new NameResolver(clock)
    const cancel = () => fail('request canceled')
    let response: Buffer | undefined
    const finish = (settle: () => void) => {
      timer.cancel()
      signal?.removeEventListener('abort', cancel)
      connection.destroy()
      resolver.close()
      settle()
    }
    const fail = (reason: string) =>
      finish(() => reject(new MetastoreError('no-leader', `${excerpt(url)}: ${reason}`)))
    const listener: ClientCallListener = {
      onMessage: (bytes) => {
        response = bytes
      },
      onDrain: () => {},
      onEnd: (status: CallStatus) => {
        if (status.code !== statusCodes.ok || response === undefined) {
          fail(isFromFirstRelease(status) ? incompatiblePeer : status.message)
          return
        }
        try {
          const cluster = PeerCluster.decode(response)
          finish(() => resolve(cluster))
        } catch (error) {
          fail(`malformed response: ${messageOf(error)}`)
        }
      },
    }
    const connection = new ClientConnection({
      ...address,
      tls: address.isSecure ? tls() : undefined,
      dial: dialOptions(resolver, timeoutMs / 2),
      clock,
      maxReceiveBytes,
      pingIntervalMs: timeoutMs,
      onLost: fail,
      onInternalError: (error) => fail(messageOf(error)),
    })
    const timer = clock.schedule(timeoutMs, () => fail('request timed out'))
    signal?.addEventListener('abort', cancel, { once: true })
    const call = connection.call(PeerService.describe.path, {}, listener)
    call?.send(PeerClusterRequest.encode(PeerClusterRequest.create(request)))
    call?.halfClose()
  })
}
