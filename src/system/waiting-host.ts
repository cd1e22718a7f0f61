import { waitingRoutes } from '../api/grpc/index.js'
import { type SiteSettings, WebServer, WorkCounts, waitingSiteMember } from '../api/http/index.js'
import { systemClock } from '../base/time/clock.js'
import type { ListenUrl } from '../member/configuration/index.js'
import type { WaitingListener, WaitingListenerOptions } from '../member/environment.js'
import { versions } from '../member/report/process-statuses.js'
import { HeldCalls } from '../net/rpc/held-calls.js'
import type { HostOptions } from '../net/rpc/host.js'
import { admittingLogins, bindClientUrls } from './addresses.js'
import {
  ClientHosts,
  errorReporting,
  makeHost,
  monitoringSettings,
  siteSettings,
} from './client-host.js'
import { limitConnections } from './connection-limits.js'

/** How long the requests that were held may take once the member has a store. */
const handoverGraceMs = 60_000
/** Stands in for the store's request budget. */
const wideWindowBytes = 16 * 2 ** 20

/**
 * Listens on the client and metrics URLs for a member that has no store yet.
 * @throws MetastoreError `address-unusable`
 */
export async function listenWhileWaiting(given: WaitingListenerOptions): Promise<WaitingListener> {
  const logger = given.logger.with({ caller: 'system/waiting-host.ts' })
  const options = { ...given, work: new WorkCounts() }
  const { configuration, state, work, audit } = options
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, maxTxnOps } = configuration
  const held = new HeldCalls()
  const services = { state, versions, clock: systemClock, maxTxnOps }
  const routes = waitingRoutes({ ...services, held })
  const reporting = errorReporting(logger)
  const errorToStatus = HeldCalls.errorMapping(reporting.errorToStatus)
  const member = waitingSiteMember(work, audit)
  // Holds no write, because an HTTP/1.1 client that has given up looks like one that still waits.
  const gateway = await makeHost(configuration, {
    ...reporting,
    routes: waitingRoutes({ ...services, held: undefined }),
    wideWindowBytes,
  })
  const hosts = [gateway]
  const clientHosts = new ClientHosts(options.isSuspended)
  const open = async (
    urls: readonly ListenUrl[],
    site: SiteSettings | undefined,
    served: Pick<HostOptions, 'routes' | 'admit'>,
  ) => {
    const host = await makeHost(configuration, {
      ...served,
      ...reporting,
      errorToStatus,
      wideWindowBytes,
      handsOverPorts: true,
      web: site && (() => new WebServer({ ...site, member, logger }, gateway.callStarter)),
    })
    hosts.push(host)
    const isForClients = urls !== listenMetricsUrls
    if (isForClients) clientHosts.add(host)
    // Without a store nobody can log in, so the member looks down to a client without a certificate.
    await bindClientUrls(host, urls, isForClients ? admittingLogins(options, 0) : options)
  }
  const destroy = async () => {
    await Promise.all(hosts.map((host) => host.destroy()))
  }
  try {
    const site = siteSettings(configuration)
    const { admit } = limitConnections('client', options)
    const isSplit = listenClientHttpUrls.length > 0
    await open(listenClientUrls, isSplit ? undefined : site, { routes, admit })
    if (isSplit) await open(listenClientHttpUrls, site, { routes: [], admit })
    if (listenMetricsUrls.length > 0) {
      const { admit } = limitConnections('metrics', options)
      await open(listenMetricsUrls, monitoringSettings(site), { routes: [], admit })
    }
  } catch (error) {
    await destroy()
    throw error
  }
  return {
    takeListener(address) {
      for (const host of hosts) {
        const server = host.takeListener(address)
        if (server !== undefined) return server
      }
      return undefined
    },
    retire(successor) {
      held.release(successor)
      for (const host of hosts) void host.close({ graceMs: handoverGraceMs })
    },
    suspend: clientHosts.suspend,
    resume: clientHosts.resume,
    destroy,
  }
}
