import { parseUrl } from './url.js'

export interface Addressed {
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** Whether a member has one of these URLs. Ignores the scheme, which changes when TLS is enabled. */
export function isAt({ peerUrls }: Pick<Addressed, 'peerUrls'>, urls: readonly string[]): boolean {
  return peerUrls.some((url) => urls.map(addressOf).includes(addressOf(url)))
}

/** Whether a backup's entry is this member. Every machine has the local addresses, so those count only with the name. */
export function isListedAs(listed: Addressed, { name, peerUrls }: Addressed): boolean {
  return isAt(listed, listed.name === name ? peerUrls : peerUrls.filter((url) => !isLocalUrl(url)))
}

/** Whether a backup's entry has only a local address in common with this member. */
export function isLookalike(listed: Addressed, member: Addressed): boolean {
  return isAt(listed, member.peerUrls) && !isListedAs(listed, member)
}

/** Whether a backup lists any of these members. */
export function listsAny(listed: readonly Addressed[], members: readonly Addressed[]): boolean {
  return listed.some((entry) => members.some((each) => isListedAs(entry, each)))
}

/** Whether a backup has only local addresses in common with these members. IDs derive from addresses, so they may match too. */
export function listsLookalikes(
  listed: readonly Addressed[],
  members: readonly Addressed[],
): boolean {
  const urls = members.flatMap(({ peerUrls }) => peerUrls)
  return listed.some((entry) => isAt(entry, urls)) && !listsAny(listed, members)
}

/** RFC 6761's names, and those in the usual `/etc/hosts` files. */
const localName =
  /^((.+\.)?localhost|localhost[46]?(\.localdomain[46]?)?|ip6-(localhost|loopback))\.?$/
/** Loopback and unspecified addresses, as the URL parser normalizes them. */
const localAddress = /^(127(\.\d+){3}|0\.0\.0\.0|\[::(1|ffff:(7f\w\w:\w+|0:0))?\])$/

/** Whether the URL leads to the caller's own machine, whichever that is. */
function isLocalUrl(url: string): boolean {
  if (/^unixs?:/.test(url)) return true
  const address = addressOf(url).replace(/%.*\]/, ']')
  const host = parseUrl(`http://${address}`)?.hostname ?? ''
  return address.startsWith(':') || localName.test(host) || localAddress.test(host)
}

function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '')
}
