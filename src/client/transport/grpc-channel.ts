// Uses more than grpc-js's public API: a resolver and a connector, without which a socket can be
// neither observed nor closed. package.json therefore pins its version.

import type { Socket } from 'node:net'
import type { Channel, ChannelCredentials, ChannelOptions, experimental } from '@grpc/grpc-js'
import { maxTimerMs } from '../../base/time/timers.js'
import type { Grpc } from './load-grpc.js'

/** The most that Go's gRPC grows its windows to. HTTP/2's default allows 64 KiB per round trip. */
const receiveWindowBytes = 16 * 1024 * 1024

const scheme = 'metastore'
const addressesOption = 'metastore.addresses'

export interface GrpcChannelOptions {
  /** Options for `net.connect`, one per IP address or Unix socket of the server. */
  readonly addresses: readonly experimental.SubchannelAddress[]
  readonly authority: string
  readonly isSecure: boolean
  /** Infinite for no pings. */
  readonly pingIntervalMs: number
  /** Receives each connected socket, and returns the one to run HTTP/2 on. */
  readonly prepare: (socket: Socket) => Promise<Socket>
}

/** Creates an idle grpc-js channel to one server. It shares no connection and repeats no request. */
export function createGrpcChannel(grpc: Grpc, options: GrpcChannelOptions): Channel {
  grpc.experimental.registerResolver(scheme, FixedResolver)
  return new grpc.Channel(`${scheme}:server`, credentialsOf(grpc, options), {
    [addressesOption]: options.addresses,
    'grpc.default_authority': options.authority,
    'grpc.enable_retries': 0,
    'grpc.enable_http_proxy': 0,
    'grpc.enable_channelz': 0,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.client_idle_timeout_ms': maxTimerMs,
    'grpc.max_receive_message_length': -1,
    'grpc-node.flow_control_window': receiveWindowBytes,
    ...(Number.isFinite(options.pingIntervalMs) && {
      'grpc.keepalive_time_ms': options.pingIntervalMs,
      // grpc-js would drop a connection whose reply waits behind data. `Liveness` decides instead.
      'grpc.keepalive_timeout_ms': maxTimerMs,
    }),
  })
}

/**
 * Passes addresses through unchanged. Unlike grpc-js's own resolvers, it keeps their `signal`,
 * which is the only way to stop a connection attempt.
 */
class FixedResolver implements experimental.Resolver {
  readonly #report: () => void
  #hasReported = false

  constructor(_target: unknown, listener: experimental.ResolverListener, options: ChannelOptions) {
    const value = [{ addresses: options[addressesOption] }]
    this.#report = () => listener({ ok: true, value }, {}, null, '')
  }

  static getDefaultAuthority(): string {
    return 'localhost'
  }

  updateResolution(): void {
    if (this.#hasReported) return
    this.#hasReported = true
    void Promise.resolve().then(this.#report)
  }

  destroy(): void {}
}

/**
 * grpc-js's own TLS credentials hide the socket, send IP addresses as server names, and read
 * certificates in a way that can abort early releases of Node 26.
 */
function credentialsOf(grpc: Grpc, { isSecure, prepare }: GrpcChannelOptions): ChannelCredentials {
  class SocketCredentials extends grpc.ChannelCredentials {
    override _isSecure(): boolean {
      return isSecure
    }

    override _equals(other: ChannelCredentials): boolean {
      return other === this
    }

    override _createSecureConnector(): experimental.SecureConnector {
      let isDestroyed = false
      return {
        connect: async (socket) => ({ socket: await prepare(socket), secure: isSecure }),
        // grpc-js retries a failed attempt even after the channel has closed. Node would open a
        // socket despite its aborted signal, and nobody would close it.
        waitForReady: async () => {
          if (isDestroyed) throw new Error('the channel is closed')
        },
        getCallCredentials: () => grpc.CallCredentials.createEmpty(),
        destroy: () => {
          isDestroyed = true
        },
      }
    }
  }
  return new SocketCredentials()
}
