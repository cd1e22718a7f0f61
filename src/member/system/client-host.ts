import { callCosts, errorMapping, loadTracing, memberServices } from '../../api/grpc/index.js'
import { type SiteOptions, WebServer } from '../../api/http/index.js'
import { endpointOf } from '../../base/address.js'
import { systemClock } from '../../base/clock.js'
import { invariant } from '../../base/errors.js'
import { type Logger, RateLimitedLogger } from '../../base/logger.js'
import type { CallStarter, Host, HostOptions } from '../../net/rpc/host.js'
import { Http2Host } from '../../net/rpc/http2-host.js'
import type { TlsServerOptions } from '../../net/tls/index.js'
import type { HostUrl, MemberConfiguration, SocketUrl } from '../configuration/index.js'
import type { ClientListener, ClientListenerOptions } from '../environment.js'
import { versions } from '../process-statuses.js'
import { addressOf, reachableUrl } from './addresses.js'
import { limitConnections } from './connection-limits.js'

/** Maximum message size: the largest request plus overhead. */
export function maxMessageBytes({ maxRequestBytes }: MemberConfiguration): number {
  return maxRequestBytes + 512 * 1024
}

/**
 * Listens for clients and serves their requests.
 * @throws MetastoreError `address-unusable`
 */
export async function listenForClients(options: ClientListenerOptions): Promise<ClientListener> {
  const { configuration, store, topics, statuses, tls } = options
  const logger = options.logger.with({ caller: 'member/system/client-host.ts' })
  const { electionTimeoutMs, listenClientUrls, listenMetricsUrls } = configuration
  const { routes, interceptors = [] } = memberServices({
    store,
    topics,
    statuses,
    versions,
    clock: systemClock,
    electionTimeoutMs,
    maxTxnOps: configuration.maxTxnOps,
    maxReceiveBytes: maxMessageBytes(configuration),
  })
  const tracing = await loadTracing(systemClock)
  const services = {
    routes,
    interceptors: [
      callCosts({ clock: systemClock, logger, tracing, ...configuration }),
      options.work.clientRequests.interceptor,
      ...interceptors,
    ],
  }
  const site = siteOf({ ...options, logger })
  const hosts: Host[] = []
  let calls: CallStarter | undefined
  const serve = async (
    pages: SiteOptions['pages'],
    served: Pick<HostOptions, 'routes' | 'interceptors'>,
    urls: readonly (HostUrl | SocketUrl)[],
  ): Promise<string[]> => {
    // Every listener reports the request metrics of the client listener.
    const web = (own: CallStarter) => {
      calls ??= own
      return new WebServer({ ...site, pages }, calls)
    }
    const { admit } = limitConnections(pages === 'all' ? 'client' : 'metrics', options)
    const host = await makeHost(configuration, logger, { ...served, web, admit })
    hosts.push(host)
    const bound: string[] = []
    for (const url of urls) bound.push(await bind(host, url, tls))
    return bound
  }
  const close = async (graceMs: number) => {
    await Promise.all(hosts.map((host) => host.close({ graceMs })))
  }
  const destroy = async () => {
    await Promise.all(hosts.map((host) => host.destroy()))
  }
  try {
    const urls = await serve('all', services, listenClientUrls)
    const metricsUrls =
      listenMetricsUrls.length === 0
        ? []
        : await serve('monitoring', { routes: [] }, listenMetricsUrls)
    const { advertiseClientUrls } = configuration
    const advertisedUrls = advertiseClientUrls ?? (await Promise.all(urls.map(reachableUrl)))
    return { urls, advertisedUrls, metricsUrls, close, destroy }
  } catch (error) {
    await close(0)
    throw error
  }
}

/** HTTP options shared by the client and metrics listeners. */
function siteOf({
  configuration,
  store,
  work,
  logger,
}: ClientListenerOptions): Omit<SiteOptions, 'pages'> {
  const { corsOrigins, allowedHosts, hasGateway, hasWebUi } = configuration
  return {
    store,
    work,
    versions,
    access: { origins: new Set(corsOrigins), hosts: new Set(allowedHosts) },
    hasGateway,
    hasWebUi,
    maxReceiveBytes: maxMessageBytes(configuration),
    logger,
  }
}

/** Returns the URL with the bound port. */
async function bind(
  host: Host,
  url: HostUrl | SocketUrl,
  tls: TlsServerOptions | undefined,
): Promise<string> {
  if ('path' in url) {
    await host.bindSocket(url.path)
    return url.text
  }
  invariant(!url.isSecure || tls !== undefined, 'https URLs have a certificate')
  const address = addressOf(url)
  const port = await host.bind(address, url.port, url.isSecure ? tls : undefined)
  return `${url.isSecure ? 'https' : 'http'}://${endpointOf({ host: address, port })}`
}

/** grpc-js is imported lazily because loading it takes about 60 ms of CPU time. */
async function makeHost(
  configuration: MemberConfiguration,
  logger: Logger,
  served: Pick<HostOptions, 'routes' | 'interceptors' | 'web' | 'admit'>,
): Promise<Host> {
  const { grpcServer, maxConcurrentStreams, timesCalls } = configuration
  const options = {
    ...served,
    errorToStatus: errorMapping(logger),
    maxReceiveBytes: maxMessageBytes(configuration),
    maxConcurrentStreams,
    timesCalls,
    onInternalError: (error: unknown) =>
      logger.error('closed a client connection after an internal error', { error }),
  }
  if (grpcServer === 'grpc-js') {
    const { GrpcJsHost } = await import('../../net/rpc/grpc-js-host.js')
    return new GrpcJsHost(options)
  }
  const warnings = new RateLimitedLogger(logger, systemClock)
  const onWrongProtocol = (client: string, reason: string) =>
    warnings.warn(`rejected a connection: ${reason}`, { client })
  return new Http2Host({ ...options, clock: systemClock, onWrongProtocol })
}
