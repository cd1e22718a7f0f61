import { isIP } from 'node:net'
import { parseSocketUrl, type SocketUrl } from '../../../base/network/socket-url.js'
import { readWith, type ValueSchema } from './values.js'

/** One `http://host:port` or `https://host:port`. */
export interface HostUrl {
  /** The original text. Only the scheme is lowercased, because IDs are derived from the text. */
  readonly text: string
  /** Without the brackets of an IPv6 address. */
  readonly host: string
  /** 0 to 65535. */
  readonly port: number
  /** Whether the scheme is `https`. */
  readonly isSecure: boolean
}

export type { SocketUrl }

/** A TCP or Unix socket URL. */
export type ListenUrl = HostUrl | SocketUrl

type Check<Url> = (url: Url) => string | undefined

/** URLs to listen on: a Unix socket, or an IP address or `localhost` with a port (0 for any). */
export function listenUrls(): ValueSchema<readonly ListenUrl[]> {
  return readWith((text) => parseUrls(text, bindable))
}

/** The URLs that are advertised to clients or other members. */
export function advertisedUrls(): ValueSchema<readonly ListenUrl[]> {
  return readWith((text) => parseUrls(text, hasHost))
}

/** Parses and deduplicates comma-separated URLs. Returns an error message if one is invalid. */
function parseUrls(text: string, check: Check<HostUrl>): readonly ListenUrl[] | string {
  return parseEach(text, parseAnyUrl, (url) => ('path' in url ? undefined : check(url)))
}

function parseEach<Url extends { readonly text: string }>(
  text: string,
  parse: (text: string) => Url | string,
  check: Check<Url>,
): readonly Url[] | string {
  const urls = new Map<string, Url>()
  for (const part of text.split(',')) {
    const url = parse(part.trim())
    if (typeof url === 'string') return url
    const problem = check(url)
    if (problem !== undefined) return problem
    urls.set(url.text, url)
  }
  return [...urls.values()]
}

function bindable(url: HostUrl): string | undefined {
  return url.host === 'localhost' || isIP(url.host) !== 0
    ? undefined
    : 'must use an IP address or localhost as the host'
}

function hasHost(url: HostUrl): string | undefined {
  return url.host === '' ? 'must have a host in every URL' : undefined
}

/** Returns an error message if the URL is invalid. */
export function parseAnyUrl(text: string): ListenUrl | string {
  return parseSocketUrl(text) ?? parseUrl(text)
}

function parseUrl(text: string): HostUrl | string {
  const scheme = /^([a-z]+):/i.exec(text)?.[1]?.toLowerCase()
  const parts =
    /^https?:\/\/(?:\[([0-9a-f:.]+(?:%[\w.~-]+)?)\]|([^\s:/?#@[\]]*)):([0-9]{1,5})$/i.exec(text)
  const port = Number(parts?.[3])
  if (parts === null || port > 65_535) {
    return 'must be URLs of the form http://host:port, separated by commas'
  }
  // The percent sign before an IPv6 zone is escaped in a URL.
  const host = parts[1]?.replace(/%25(?=.)/, '%') ?? parts[2] ?? ''
  const isSecure = scheme === 'https'
  return { text: `${scheme}${text.slice(scheme?.length)}`, host, port, isSecure }
}

export interface InitialMember {
  readonly name: string
  /** In the order they were given. */
  readonly peerUrls: readonly string[]
}

/**
 * Parses the initial members from `name=url,name=url`, where names can repeat. Returns an error
 * message for invalid input, using etcd's wording where there is one.
 */
export function parseInitialMembers(text: string): readonly InitialMember[] | string {
  const urlsByName = new Map<string, string[]>()
  const seen = new Set<string>()
  const parts = text.split(',').filter((part) => part.trim() !== '')
  for (const part of parts) {
    const at = part.indexOf('=')
    // `etcdctl member add` prints members that have not started yet without a name.
    if (at < 0) return 'must be of the form name=http://host:port'
    const urls = parseUrls(part.slice(at + 1), parts.length === 1 ? hasHost : reachable)
    if (typeof urls === 'string') return urls
    const memberName = part.slice(0, at).trim()
    const known = urlsByName.getOrInsert(memberName, [])
    for (const url of urls) {
      if (seen.has(url.text)) return `initial cluster has duplicate url ${url.text}`
      seen.add(url.text)
      known.push(url.text)
    }
  }
  return [...urlsByName].map(([name, peerUrls]) => ({ name, peerUrls }))
}

function reachable(url: HostUrl): string | undefined {
  return url.host === '' || url.port === 0 ? 'must have a host and a port in every URL' : undefined
}

/** Returns etcd's error message if the two lists differ as text. */
export function differingUrls(
  name: string,
  listed: readonly string[],
  advertised: readonly string[],
): string | undefined {
  const notAdvertised = listed.filter((url) => !advertised.includes(url))
  if (notAdvertised.length > 0) {
    return (
      `--initial-cluster has ${named(name, notAdvertised)} but missing from ` +
      `--initial-advertise-peer-urls=${advertised.join(',')}`
    )
  }
  const notListed = advertised.filter((url) => !listed.includes(url))
  if (notListed.length === 0) return undefined
  return (
    `--initial-advertise-peer-urls has ${notListed.join(',')} but missing from ` +
    `--initial-cluster=${named(name, listed)}`
  )
}

function named(name: string, urls: readonly string[]): string {
  return urls.map((url) => `${name}=${url}`).join(',')
}
