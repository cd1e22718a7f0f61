// Which peer addresses let another machine pose as a member.

import type { MemberConfiguration } from './configuration.js'
import { parseAnyUrl } from './syntax/urls.js'
import { isLocal } from './tls-combinations.js'

type Flags = Pick<MemberConfiguration, 'peerPortFirewalled' | 'peerTls' | 'listenPeerUrls'>

/** Returns the first of `urls` that neither certificates, its host nor the operator's statement protect. */
export function exposedAmong(flags: Flags, urls: readonly string[]): string | undefined {
  if (flags.peerPortFirewalled) return undefined
  const unverified = flags.peerTls?.clients.isRequired ? /^http:/i : /^https?:/i
  return urls.find((text) => unverified.test(text) && !isLocalUrl(text))
}

/** Whether it is a valid URL that only processes on this machine can connect to. */
export function isLocalUrl(text: string): boolean {
  const url = parseAnyUrl(text)
  return typeof url !== 'string' && isLocal(url)
}

/**
 * Returns an exposed address of a member of this cluster. The recorded URLs count too, because members
 * connect to any host at those addresses.
 * @param isListening whether the member listens for peers even if it has none
 */
export function exposedPeerUrl(
  flags: Flags,
  members: readonly { readonly peerUrls: readonly string[] }[],
  isListening = false,
): string | undefined {
  const hasPeers = members.length > 1
  const listeners = hasPeers || isListening ? (flags.listenPeerUrls ?? []) : []
  const recorded = hasPeers ? members.flatMap(({ peerUrls }) => peerUrls) : []
  return exposedAmong(flags, [...listeners.map(({ text }) => text), ...recorded])
}
