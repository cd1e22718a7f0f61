import {
  callCosts,
  errorMapping,
  loadTracing,
  memberServices,
  withAudit,
} from '../../api/grpc/index.js'
import { type SiteOptions, WebServer } from '../../api/http/index.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import { systemClock } from '../../base/time/clock.js'
import type { CallStarter, Host, HostOptions } from '../../net/rpc/host.js'
import { Http2Host } from '../../net/rpc/http2-host.js'
import { canReusePorts } from '../../net/rpc/listeners.js'
import { requestWindowBytes } from '../../net/rpc/request-limits.js'
import type { ListenUrl, MemberConfiguration } from '../configuration/index.js'
import type { ClientListener, ClientListenerOptions } from '../environment.js'
import { versions } from '../process-statuses.js'
import { bindClientUrls, reachableUrl } from './addresses.js'
import { limitConnections } from './connection-limits.js'

type Served = Pick<HostOptions, 'routes' | 'interceptors' | 'responseMemory' | 'web' | 'admit'>

/** Maximum message size: the largest request plus overhead. */
export function maxMessageBytes({ maxRequestBytes }: MemberConfiguration): number {
  return maxRequestBytes + 512 * 1024
}

/**
 * Listens for clients and serves their requests.
 * @throws MetastoreError `address-unusable`
 */
export async function listenForClients(options: ClientListenerOptions): Promise<ClientListener> {
  const { configuration, store, topics, statuses, audit } = options
  const logger = options.logger.with({ caller: 'member/system/client-host.ts' })
  const { electionTimeoutMs, listenClientUrls, listenClientHttpUrls, listenMetricsUrls } =
    configuration
  if (configuration.reusesPorts && !canReusePorts()) {
    logger.warn(
      'ignoring --socket-reuse-port: it requires Linux or FreeBSD, and Node.js 22.12 or later',
    )
  }
  const unaudited = memberServices({
    store,
    topics,
    statuses,
    versions,
    clock: systemClock,
    electionTimeoutMs,
    maxTxnOps: configuration.maxTxnOps,
    budget: store.budget,
  })
  const { routes, interceptors = [] } =
    audit === undefined ? unaudited : withAudit(unaudited, audit)
  const tracing = await loadTracing(systemClock)
  const services = {
    routes,
    responseMemory: store.budget.responses,
    interceptors: [
      callCosts({
        clock: systemClock,
        logger,
        tracing,
        slowCallMs: configuration.slowCallMs,
        slowApplyMs: configuration.slowApplyMs,
      }),
      options.work.clientRequests.interceptor,
      ...interceptors,
    ],
  }
  const site = siteOf({ configuration, store, work: options.work, logger, audit })
  const hosts: Host[] = []
  const open = async (served: Served, urls: readonly ListenUrl[]) => {
    const host = await makeHost(configuration, logger, served)
    hosts.push(host)
    return { host, bound: await bindClientUrls(host, urls, options) }
  }
  const webServer = (pages: SiteOptions['pages'], calls: CallStarter) =>
    new WebServer({ ...site, pages }, calls)
  const close = async (graceMs: number) => {
    await Promise.all(hosts.map((host) => host.close({ graceMs })))
  }
  const destroy = async () => {
    await Promise.all(hosts.map((host) => host.destroy()))
  }
  try {
    const { admit } = limitConnections('client', options)
    const isSplit = listenClientHttpUrls.length > 0
    const web = isSplit ? undefined : (calls: CallStarter) => webServer('all', calls)
    const { host, bound: urls } = await open({ ...services, web, admit }, listenClientUrls)
    // The other listeners run the calls of the client listener and report its request metrics.
    const openWeb = async (
      pages: SiteOptions['pages'],
      admit: Served['admit'],
      urls: readonly ListenUrl[],
    ) => {
      const web = () => webServer(pages, host.callStarter)
      return (await open({ routes: [], web, admit }, urls)).bound
    }
    if (isSplit) {
      logger.info('listening for HTTP clients', {
        urls: await openWeb('all', admit, listenClientHttpUrls),
      })
    }
    const metricsUrls =
      listenMetricsUrls.length === 0
        ? []
        : await openWeb('monitoring', limitConnections('metrics', options).admit, listenMetricsUrls)
    const { advertiseClientUrls } = configuration
    const advertisedUrls = advertiseClientUrls ?? (await Promise.all(urls.map(reachableUrl)))
    return { urls, advertisedUrls, metricsUrls, callStarter: host.callStarter, close, destroy }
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
  audit,
}: Pick<ClientListenerOptions, 'configuration' | 'store' | 'work' | 'logger' | 'audit'>): Omit<
  SiteOptions,
  'pages'
> {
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
    audit,
  }
}

/** grpc-js is imported lazily because loading it takes about 60 ms of CPU time. */
async function makeHost(
  configuration: MemberConfiguration,
  logger: Logger,
  served: Served,
): Promise<Host> {
  const { grpcServer, maxConcurrentStreams, timesCalls } = configuration
  const options = {
    ...served,
    errorToStatus: errorMapping(logger),
    maxReceiveBytes: maxMessageBytes(configuration),
    maxConcurrentStreams,
    timesCalls,
    keepaliveIntervalMs: configuration.keepaliveIntervalMs,
    keepaliveTimeoutMs: configuration.keepaliveTimeoutMs,
    reusesPorts: configuration.reusesPorts,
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
  return new Http2Host({
    ...options,
    clock: systemClock,
    onWrongProtocol,
    initialWindowBytes: requestWindowBytes,
    minPingIntervalMs: configuration.minPingIntervalMs,
  })
}
