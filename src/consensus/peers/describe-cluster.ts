import type { ConnectionOptions } from 'node:tls'
import type { Clock } from '../../base/clock.js'
import { MetastoreError, messageOf } from '../../base/errors.js'
import { excerpt } from '../../base/quoting.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import { type ClientCallListener, ClientConnection } from '../../net/rpc/client-connection.js'
import { PeerCluster, PeerClusterRequest } from '../../wire/index.js'
import { incompatiblePeer, isFromFirstRelease } from './compatibility.js'
import { PeerService } from './generated/services.js'
import { parsePeerUrl } from './peer-network.js'

const timeoutMs = 5000
const maxReceiveBytes = 1024 * 1024

export interface DescribeClusterOptions {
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
  { clock, tls }: DescribeClusterOptions,
): Promise<PeerCluster> {
  const address = parsePeerUrl(url)
  return new Promise((resolve, reject) => {
    let response: Buffer | undefined
    const finish = (settle: () => void) => {
      timer.cancel()
      connection.destroy()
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
      clock,
      maxReceiveBytes,
      pingIntervalMs: timeoutMs,
      onLost: fail,
      onInternalError: (error) => fail(messageOf(error)),
    })
    const timer = clock.schedule(timeoutMs, () => fail('request timed out'))
    const call = connection.call(PeerService.describe.path, {}, listener)
    call?.send(PeerClusterRequest.encode(PeerClusterRequest.create(request)))
    call?.halfClose()
  })
}
