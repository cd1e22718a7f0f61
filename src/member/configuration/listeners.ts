import type { SettingValues } from './settings/settings.js'
import type { ListenUrl } from './syntax/urls.js'

export interface ListenerConfiguration {
  /** URLs that serve only HTTP. If there are any, the client URLs serve only gRPC. */
  readonly listenClientHttpUrls: readonly ListenUrl[]
  /** Idle time after which a client is pinged. Undefined for the default. */
  readonly keepaliveIntervalMs: number | undefined
  /** Time to wait for the reply to a ping. Undefined for the default. */
  readonly keepaliveTimeoutMs: number | undefined
}

export function listenerConfiguration(values: SettingValues): ListenerConfiguration {
  const { 'grpc-keepalive-interval': intervalMs, 'grpc-keepalive-timeout': timeoutMs } = values
  // etcd's help says that 0 disables pings, but it leaves grpc-go's defaults in effect.
  const isSet = intervalMs > 0 && timeoutMs > 0
  return {
    listenClientHttpUrls: values['listen-client-http-urls'] ?? [],
    // grpc-go raises shorter intervals to one second.
    keepaliveIntervalMs: isSet ? Math.max(intervalMs, 1000) : undefined,
    keepaliveTimeoutMs: isSet ? timeoutMs : undefined,
  }
}

/** Returns an error message if an address is meant to serve both only gRPC and only HTTP. */
export function sharedAddressProblem(values: SettingValues): string | undefined {
  const addressOf = (url: ListenUrl) => ('path' in url ? url.path : `${url.host} ${url.port}`)
  const fixed = values['listen-client-urls'].filter((url) => 'path' in url || url.port !== 0)
  const taken = new Set(fixed.map(addressOf))
  const shared = values['listen-client-http-urls']?.find((url) => taken.has(addressOf(url)))
  return shared && `${shared.text} is also in --listen-client-urls; use a different port`
}
