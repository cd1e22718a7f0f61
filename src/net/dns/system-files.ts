import { isIP } from 'node:net'

/** The settings of resolv.conf(5) that Node's DNS client does not apply. */
export interface ResolverSettings {
  readonly searchDomains: readonly string[]
  /** A name with fewer dots is tried in the search domains first. */
  readonly ndots: number
  readonly timeoutMs: number
  readonly attempts: number
}

/** Returns the addresses that a hosts(5) file lists for a name. */
export function addressesInHosts(text: string, host: string): string[] {
  const wanted = canonicalName(host)
  return linesOf(text).flatMap(([address = '', ...names]) =>
    names.some((name) => canonicalName(name) === wanted) && isIP(address) !== 0 ? [address] : [],
  )
}

/** Applies the defaults, bounds and environment variables of resolv.conf(5). */
export function resolverSettings(
  text: string,
  hostname: string,
  environment: Readonly<Record<string, string | undefined>>,
): ResolverSettings {
  const { LOCALDOMAIN = '', RES_OPTIONS = '' } = environment
  const lines = linesOf(
    `${text.replace(/;.*/g, '')}\noptions ${RES_OPTIONS}\n${LOCALDOMAIN && `search ${LOCALDOMAIN}`}`,
  )
  const listed = lines.findLast(([keyword]) => keyword === 'search' || keyword === 'domain')
  const domains = listed?.slice(1) ?? [hostname.split('.').slice(1).join('.')]
  const options = lines.filter(([keyword]) => keyword === 'options').flat()
  const option = (name: string, byDefault: number, least: number, most: number): number => {
    const given = options.findLast((word) => new RegExp(`^${name}:\\d+$`).test(word))
    const value = given === undefined ? byDefault : Number(given.slice(name.length + 1))
    return Math.min(Math.max(value, least), most)
  }
  return {
    searchDomains: domains.map(canonicalName).filter((domain) => domain !== ''),
    ndots: option('ndots', 1, 0, 15),
    timeoutMs: option('timeout', 5, 1, 30) * 1000,
    attempts: option('attempts', 2, 1, 5),
  }
}

/** Returns the names to query for `name`, in order. */
export function searchNames(name: string, { searchDomains, ndots }: ResolverSettings): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)]
  const searched = searchDomains.map((domain) => `${name}.${domain}`)
  return name.split('.').length > ndots ? [name, ...searched] : [...searched, name]
}

/** Whether nsswitch.conf(5) lists a source for `host` other than the hosts file and DNS. */
export function hasOtherSource(text: string, host: string): boolean {
  const line = linesOf(text.replace(/\[[^\]\n]*\]|:/g, ' ')).find(([name]) => name === 'hosts')
  const isMulticast = canonicalName(host).endsWith('.local')
  return (line ?? [])
    .slice(1)
    .some((source) => (source.startsWith('mdns') ? isMulticast : !/^(files|dns)$/.test(source)))
}

export function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, '')
}

function linesOf(text: string): string[][] {
  return text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/))
}
