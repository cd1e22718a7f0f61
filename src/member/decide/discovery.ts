import { quote } from '../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { type Address, endpointOf } from '../../base/network/address.js'
import { isPeerUrl, parsePeerUrl } from '../../consensus/peers/index.js'
import type { InitialMember, MemberConfiguration } from '../configuration/index.js'
import { BootstrapFlagsError } from '../configuration/index.js'
import type { MemberEnvironment, MemberResolver } from '../environment.js'

/** Bounds the lookups that one DNS response can cause. */
const maxRecords = 100

interface Target extends Address {
  readonly isSecure: boolean
}

interface ResolvedTarget extends Target {
  readonly addresses: readonly string[]
}

/**
 * Returns the configuration with the discovered initial members. Only for a member without data.
 * @throws MetastoreError `configuration-invalid`; or the abort reason of `signal`
 */
export async function withDiscoveredMembers(
  configuration: MemberConfiguration,
  { network, logger, signal }: Pick<MemberEnvironment, 'network' | 'logger' | 'signal'>,
): Promise<MemberConfiguration> {
  const { discovery, name, peerTls, initialClusterState } = configuration
  if (discovery === undefined) return configuration
  if (discovery.kind === 'service') {
    throw new BootstrapFlagsError(
      `${discovery.origin}: this etcd setting is not supported by metastore; instead of the ` +
        'discovery service, list the members in --initial-cluster or use --discovery-srv',
    )
  }
  const resolver = network.openResolver()
  const cancel = () => resolver.close()
  signal?.addEventListener('abort', cancel)
  try {
    const [records, own] = await Promise.all([
      findRecords(discovery.domain, discovery.serviceName, resolver, logger),
      resolveOwnUrls(configuration.initialAdvertisePeerUrls, resolver),
    ])
    const initialCluster = membersOf(records, name, own)
    const ownUrls = initialCluster.find((member) => member.name === name)?.peerUrls
    if (ownUrls === undefined) {
      throw configurationError(
        `--discovery-srv: cannot find local etcd member ${quote(name)} in SRV records: none of ` +
          `${records.map(urlOf).join(', ')} has the scheme, address and port of --initial-advertise-peer-urls`,
      )
    }
    logger.info('found the initial members in SRV records', { peerUrls: records.map(urlOf) })
    // Without a private CA, forged records could name any host that has a public certificate.
    const checksDomain = records.some(({ isSecure }) => isSecure) && !peerTls?.files.authorities
    return {
      ...configuration,
      initialCluster,
      // Every initial member must derive the same IDs, so all use the URLs in the records.
      initialAdvertisePeerUrls:
        initialClusterState === 'new' ? ownUrls : configuration.initialAdvertisePeerUrls,
      peerServerName: checksDomain ? discovery.domain.replace(/\.$/, '') : undefined,
    }
  } finally {
    signal?.removeEventListener('abort', cancel)
    resolver.close()
    signal?.throwIfAborted()
  }
}

/** Returns the records of both services, sorted. As in etcd, those that do not resolve are skipped. */
async function findRecords(
  domain: string,
  serviceName: string,
  resolver: MemberResolver,
  logger: Logger,
): Promise<ResolvedTarget[]> {
  const problems: string[] = []
  const suffix = serviceName === '' ? '' : `-${serviceName}`
  const query = async (isSecure: boolean): Promise<Target[]> => {
    const service = `_etcd-server${isSecure ? '-ssl' : ''}${suffix}._tcp.${domain}`
    try {
      return (await resolver.servicesOf(service)).map((target) => ({ ...target, isSecure }))
    } catch (error) {
      problems.push(messageOf(error))
      return []
    }
  }
  const resolve = async (target: Target): Promise<ResolvedTarget[]> => {
    try {
      if (!isPeerUrl(urlOf(target))) throw new Error(`invalid target ${quote(target.host)}`)
      // A target is fully qualified, so the search domains do not apply.
      return [{ ...target, addresses: await resolver.addressesOf(`${target.host}.`) }]
    } catch (error) {
      problems.push(messageOf(error))
      logger.warn('skipping an SRV record', { url: urlOf(target), reason: messageOf(error) })
      return []
    }
  }
  const found = (await Promise.all([query(true), query(false)])).flat()
  const targets = [...new Map(found.map((target) => [urlOf(target), target])).values()]
  if (targets.length > maxRecords) {
    throw configurationError(
      `--discovery-srv: found ${targets.length} SRV records; the limit is ${maxRecords}`,
    )
  }
  const records = (await Promise.all(targets.map(resolve))).flat()
  if (records.length === 0) {
    throw configurationError(
      `--discovery-srv: found no usable SRV records: ${problems.toSorted().join('; ')}`,
    )
  }
  return records.toSorted((left, right) => (urlOf(left) < urlOf(right) ? -1 : 1))
}

function resolveOwnUrls(
  urls: readonly string[],
  resolver: MemberResolver,
): Promise<ResolvedTarget[]> {
  const resolve = async (url: string): Promise<ResolvedTarget> => {
    const target = parsePeerUrl(url)
    const addresses = await resolver.addressesOf(target.host).catch((error: unknown) => {
      throw configurationError(`--initial-advertise-peer-urls: ${messageOf(error)}`, error)
    })
    return { ...target, addresses }
  }
  return Promise.all(urls.filter((url) => /^https?:/.test(url)).map(resolve))
}

/**
 * Each record is a member, except that a host's https and http records describe the same one. The
 * other members are numbered until they publish their names.
 */
function membersOf(
  records: readonly ResolvedTarget[],
  ownName: string,
  own: readonly ResolvedTarget[],
): InitialMember[] {
  const urlsByMember = new Map<string | undefined, string[]>()
  const counts = new Map<string, number>()
  for (const record of records) {
    const { host, port, isSecure, addresses } = record
    const matches = own.filter(
      (url) => url.port === port && url.addresses.some((each) => addresses.includes(each)),
    )
    if (matches.length > 0 && matches.every((url) => url.isSecure !== isSecure)) continue
    const position = counts.get(`${isSecure} ${host}`) ?? 0
    counts.set(`${isSecure} ${host}`, position + 1)
    const key = matches.length > 0 ? undefined : `${position} ${host}`
    urlsByMember.getOrInsert(key, []).push(urlOf(record))
  }
  const numbers = Array.from({ length: urlsByMember.size + 1 }, (_, at) => String(at))
  const names = numbers.filter((number) => number !== ownName)
  return [...urlsByMember].map(([key, peerUrls]) => ({
    name: key === undefined ? ownName : (names.shift() ?? ''),
    peerUrls,
  }))
}

function urlOf(target: Target): string {
  return `${target.isSecure ? 'https' : 'http'}://${endpointOf(target)}`
}
