import type { SecureContextOptions, Server } from 'node:tls'

/**
 * Options that make each certificate in `ca` a trust anchor, as in Go. By default, OpenSSL accepts
 * only chains that end in a self-signed certificate. The CA above an anchor gains no trust.
 */
export function trusting(ca: string | Buffer | undefined): SecureContextOptions {
  return ca === undefined ? {} : { ca, allowPartialTrustChain: true }
}

interface SharedCredentials {
  readonly context?: { setAllowPartialTrustChain?(): void }
}

/**
 * Applies `allowPartialTrustChain` to a server's current context, because `tls.Server` drops that
 * option (as of Node 26). A runtime without these internals still requires the root CA.
 */
export function applyTrust(server: Server, options: SecureContextOptions): void {
  if (options.allowPartialTrustChain !== true) return
  const shared: SharedCredentials | undefined = Reflect.get(server, '_sharedCreds')
  shared?.context?.setAllowPartialTrustChain?.()
}
