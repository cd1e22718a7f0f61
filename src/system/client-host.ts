import {
  callCosts,
  errorMapping,
  loadTracing,
  memberServices,
  withAudit,
} from '../api/grpc/index.js'
import {
  type SiteSettings,
  type StatusSources,
  siteMember,
  siteServices,
  WebServer,
} from '../api/http/index.js'
import { packagePath } from '../base/disk/package-files.js'
import { type Logger, RateLimitedLogger } from '../base/logging/logger.js'
import { parseUrl } from '../base/network/url.js'
import { systemClock } from '../base/time/clock.js'
import type { ListenUrl, MemberConfiguration } from '../member/configuration/index.js'
import type { ClientListener, ClientListenerOptions } from '../member/environment.js'
import { versions } from '../member/report/process-statuses.js'
import type { CallStarter, Host, HostOptions } from '../net/rpc/host.js'
import { Http2Host } from '../net/rpc/http2-host.js'
import type { Http2Settings } from '../net/rpc/http2-server.js'
import { canReusePorts, type Suspendable } from '../net/rpc/listeners.js'
import type { IoThreadOptions } from '../net/threads/main/io-thread.js'
import type { IoThreads } from '../net/threads/main/io-threads.js'
import { admittingLogins, bindClientUrls, reachableUrl } from './addresses.js'
import { limitConnections } from './connection-limits.js'

type Served = Pick<
  HostOptions,
  'routes' | 'interceptors' | 'responseMemory' | 'web' | 'admit' | 'offload'
>
type ErrorReporting = Pick<IoThreadOptions, 'errorToStatus' | 'onWrongProtocol' | 'onInternalError'>
type Tracing = Awaited<ReturnType<typeof loadTracing>>
type Pages = StatusSources['pages']

/** Maximum message size: the largest request plus overhead. */
export function maxMessageBytes({ maxRequestBytes }: MemberConfiguration): number {
  return maxRequestBytes + 512 * 1024
}

/**
 * Listens for clients and serves their requests.
 * @throws MetastoreError `address-unusable`
 */
export async function listenForClients(
  options: ClientListenerOptions,
  openTracing = loadTracing,
): Promise<ClientListener & Pick<Host, 'accept'>> {
  const { configuration, store, work, statuses, audit, predecessor } = options
  const logger = options.logger.with({ caller: 'system/client-host.ts' })
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = configuration
  if (configuration.reusesPorts && !canReusePorts) {
    logger.warn('ignoring --socket-reuse-port: it requires Linux or FreeBSD')
  }
  const services = servicesOf(options, logger, await openTracing(systemClock))
  const site = siteSettings(configuration)
  const reporting = errorReporting(logger)
  const threads = await createThreads(configuration)
  const wideWindowBytes = store.budget.requests.capacity / Math.max(configuration.ioThreads ?? 0, 1)
  const hosts: Host[] = []
  const clientHosts = new ClientHosts(options.isSuspended)
  const addHost = async (served: Served) => {
    const host = await makeHost(configuration, {
      ...served,
      ...reporting,
      wideWindowBytes,
      predecessor,
    })
    hosts.push(host)
    return host
  }
  const close = async (graceMs: number) => {
    // A listening socket is not closed until the connections that the predecessor accepted are.
    await Promise.all([predecessor?.destroy(), ...hosts.map((host) => host.close({ graceMs }))])
    await threads?.close()
  }
  const destroy = async () => {
    await Promise.all([
      predecessor?.destroy(),
      threads?.close(),
      ...hosts.map((host) => host.destroy()),
    ])
  }
  const memberOf = (pages: Pages, calls: CallStarter) =>
    siteMember({ store, work, statuses, versions, pages, calls }, audit)
  const webServer = (pages: Pages, calls: CallStarter) => {
    const settings = pages === 'all' ? site : monitoringSettings(site)
    return new WebServer({ ...settings, member: memberOf(pages, calls), logger }, calls)
  }
  try {
    const { admit, max } = limitConnections('client', options)
    // Strangers must leave room for the clients that have a certificate.
    const forClients = admittingLogins(options, Math.floor(max / 2))
    const isSplit = listenClientHttpUrls.length > 0
    const host = await addHost({
      ...services,
      admit,
      web: isSplit ? undefined : (calls) => webServer('all', calls),
      offload: threads?.offload({ grpc: true, web: !isSplit }),
    })
    clientHosts.add(host)
    const { callStarter } = host
    await threads?.start(configuration.ioThreads ?? 0, {
      ...reporting,
      script: packagePath('dist', 'io-thread.js'),
      calls: callStarter,
      http2: { ...http2Settings(configuration), wideWindowBytes },
      webSettings: site,
      webFunctions: siteServices(memberOf('all', callStarter)),
      logger,
    })
    const urls = await bindClientUrls(host, listenClientUrls, forClients)
    // The other listeners run the calls of the client listener and report its request metrics.
    const openWeb = async (pages: Pages, urls: readonly ListenUrl[], served: Partial<Served>) => {
      const web = () => webServer(pages, callStarter)
      const added = await addHost({ ...served, routes: [], web })
      if (pages === 'all') clientHosts.add(added)
      return bindClientUrls(added, urls, pages === 'all' ? forClients : options)
    }
    if (isSplit) {
      const offload = threads?.offload({ grpc: false, web: true })
      logger.info('listening for HTTP clients', {
        urls: await openWeb('all', listenClientHttpUrls, { admit, offload }),
      })
    }
    const metricsUrls =
      listenMetricsUrls.length === 0
        ? []
        : await openWeb('monitoring', listenMetricsUrls, {
            admit: limitConnections('metrics', options).admit,
          })
    const { advertiseClientUrls } = configuration
    const advertisedUrls = advertiseClientUrls ?? (await Promise.all(urls.map(reachableUrl)))
    predecessor?.retire(callStarter)
    const accept = host.accept.bind(host)
    const { suspend, resume } = clientHosts
    return {
      urls,
      advertisedUrls,
      metricsUrls,
      callStarter,
      accept,
      suspend,
      resume,
      close,
      destroy,
    }
  } catch (error) {
    await close(0)
    throw error
  }
}

/** The hosts of the client ports, which are suspended together. */
export class ClientHosts implements Suspendable {
  readonly #hosts: Host[] = []
  readonly #startSuspended: boolean

  constructor(startSuspended: boolean) {
    this.#startSuspended = startSuspended
  }

  /** Call before the host is bound. */
  add(host: Host): void {
    this.#hosts.push(host)
    if (this.#startSuspended) host.suspend()
  }

  readonly suspend = (): void => {
    for (const host of this.#hosts) host.suspend()
  }

  readonly resume = async (): Promise<void> => {
    for (const host of this.#hosts) await host.resume()
  }
}

function servicesOf(options: ClientListenerOptions, logger: Logger, tracing: Tracing): Served {
  const { configuration, store, topics, statuses, audit } = options
  const { electionTimeoutMs } = configuration
  const unaudited = memberServices({
    store,
    topics,
    statuses,
    versions,
    clock: systemClock,
    electionTimeoutMs,
    logger,
    anonymousClientUrls: configuration.anonymousClientUrls,
    maxTxnOps: configuration.maxTxnOps,
    budget: store.budget,
  })
  const { routes, interceptors = [] } =
    audit === undefined ? unaudited : withAudit(unaudited, audit)
  return {
    routes,
    responseMemory: store.budget.responses,
    interceptors: [
      callCosts({
        clock: systemClock,
        logger,
        tracing,
        hasLeader: () => store.getRaftStatus().leaderId !== 0n,
        syncs: options.work.slowSyncs,
        slowCallMs: configuration.slowCallMs,
        slowApplyMs: configuration.slowApplyMs,
      }),
      options.work.clientRequests.interceptor,
      ...interceptors,
    ],
  }
}

export function siteSettings(configuration: MemberConfiguration): SiteSettings {
  const { corsOrigins, allowedHosts, hasGateway, hasWebUi } = configuration
  return {
    access: {
      origins: new Set(corsOrigins),
      hosts: new Set(allowedHosts.map((host) => host.toLowerCase())),
      ownNames: ownNames(configuration),
    },
    hasGateway,
    hasWebUi,
    maxReceiveBytes: maxMessageBytes(configuration),
  }
}

/** As in etcd, --host-whitelist does not restrict the metrics listeners. */
export function monitoringSettings(site: SiteSettings): SiteSettings {
  const access = { ...site.access, hosts: new Set(['*', ...site.access.hosts]) }
  return { ...site, access, hasGateway: false }
}

/** Host names are normalized as a browser sends them. */
function ownNames(configuration: MemberConfiguration): Set<string> {
  const { advertiseClientUrls = [], initialAdvertisePeerUrls } = configuration
  const listened = [...configuration.listenClientUrls, ...configuration.listenClientHttpUrls]
  const urls = [
    ...advertiseClientUrls,
    ...initialAdvertisePeerUrls,
    ...listened.map(({ text }) => text),
  ]
  const webUrls = urls.filter((url) => /^https?:/i.test(url) && parseUrl(url) !== undefined)
  return new Set(webUrls.map((url) => new URL(url).hostname))
}

function http2Settings(configuration: MemberConfiguration): Http2Settings {
  return {
    maxReceiveBytes: maxMessageBytes(configuration),
    maxConcurrentStreams: configuration.maxConcurrentStreams,
    keepaliveIntervalMs: configuration.keepaliveIntervalMs,
    keepaliveTimeoutMs: configuration.keepaliveTimeoutMs,
    minPingIntervalMs: configuration.minPingIntervalMs,
    hasMemoryBudget: true,
  }
}

export function errorReporting(logger: Logger): ErrorReporting {
  const warnings = new RateLimitedLogger(logger, systemClock)
  return {
    errorToStatus: errorMapping(logger),
    onWrongProtocol: (client, reason) =>
      warnings.warn(`rejected a connection: ${reason}`, { client }),
    onInternalError: (error) =>
      logger.error('closed a client connection after an internal error', { error }),
  }
}

async function createThreads({
  ioThreads = 0,
}: MemberConfiguration): Promise<IoThreads | undefined> {
  if (ioThreads === 0) return undefined
  const threads = await import('../net/threads/main/io-threads.js')
  return new threads.IoThreads(systemClock)
}

/** grpc-js is imported lazily because loading it takes about 60 ms of CPU time. */
export async function makeHost(
  configuration: MemberConfiguration,
  served: Served &
    ErrorReporting &
    Pick<HostOptions, 'predecessor' | 'handsOverPorts'> &
    Pick<Http2Settings, 'wideWindowBytes'>,
): Promise<Host> {
  const { grpcServer, timesCalls, reusesPorts } = configuration
  const options = {
    ...served,
    ...http2Settings(configuration),
    timesCalls,
    reusesPorts,
  }
  if (grpcServer === 'grpc-js') {
    const { GrpcJsHost } = await import('../net/rpc/grpc-js-host.js')
    return new GrpcJsHost(options)
  }
  return new Http2Host({ ...options, clock: systemClock })
}
