import { isIP } from 'node:net'
import { excerpt, shellWord } from '../../base/encoding/quoting.js'
import { statusNumbers } from '../grpc/error-mapping.js'
import { errorBody } from './json-errors.js'
import type { Exchange, Fields } from './transport/exchange.js'

export interface AccessRules {
  /** Allowed CORS origins, or `*` for all. */
  readonly origins: ReadonlySet<string>
  /** Allowed `Host` names for plaintext requests, or `*` for all. */
  readonly hosts: ReadonlySet<string>
  /** The host names in the member's own URLs. */
  readonly ownNames: ReadonlySet<string>
}

const healthPath = /^\/(?:health|(?:livez|readyz)(?:\/\w+)?)$/

/**
 * Applies the origin and host checks. Any website can make a browser send requests to a server on
 * the user's machine. Browsers identify the site in `Origin`; other clients omit that header.
 *
 * Same-origin requests are allowed, but DNS rebinding can make a foreign site look same-origin. The
 * host must therefore be an IP address, `localhost`, or a name in the rules. Over TLS, the
 * certificate already prevents this.
 *
 * Returns true if it has rejected the request.
 */
export function rejectIfForbidden(
  exchange: Exchange,
  path: string,
  { origins, hosts, ownNames }: AccessRules,
): boolean {
  const host = nameOf(exchange.header('host'))
  const isListed = exchange.peer.isSecure || hosts.has(host)
  const isOwnName = host === 'localhost' || ownNames.has(host) || isIP(host) !== 0
  // Probes and scrapers use addresses that nobody can list in advance.
  const isMonitoring = healthPath.test(path) || (path === '/metrics' && isOwnName)
  if (!isListed && !hosts.has('*') && !isMonitoring) {
    const remedy = "add it to that flag's comma-separated list and restart the member"
    exchange.respondText(
      421,
      `host ${excerpt(host)} is not allowed by --host-whitelist; ${remedy}\n`,
    )
    return true
  }
  const origin = exchange.header('origin')
  if (origins.has('*')) Object.assign(exchange.extraFields, corsFields('*'))
  else if (origin !== undefined && origins.has(origin)) {
    Object.assign(exchange.extraFields, corsFields(origin), { vary: 'origin' })
  } else if (origin !== undefined && exchange.method !== 'OPTIONS') {
    // The web UI's files hold no data, and it needs them to show the message below.
    if (exchange.method === 'GET' && path.startsWith('/ui/')) return false
    const isOwnPage = /^https?:\/\/(.*)$/.exec(origin)?.[1] === exchange.header('host')
    if (isOwnPage && (isListed || isOwnName)) return false
    // Without `*`, the flag would lock out the HTTP clients that use other names.
    const remedy = isOwnPage
      ? `--host-whitelist ${shellWord(`*,${excerpt(host)}`)}`
      : `--cors ${shellWord(excerpt(origin))}`
    const message = `requests from origin ${excerpt(origin)} are not allowed; use ${remedy} to allow them`
    const body = errorBody({
      code: statusNumbers.PermissionDenied,
      message,
      errorCode: 'permission-denied',
      errorFields: { missingSetting: remedy },
    })
    exchange.respondJson(403, body)
    return true
  }
  return false
}

function corsFields(origin: string): Fields {
  return {
    'access-control-allow-headers': 'accept, content-type, authorization',
    'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
    'access-control-allow-origin': origin,
  }
}

/** Returns the host in a `Host` header, without the port or IPv6 brackets. */
function nameOf(field = ''): string {
  return /^(?:\[(.*)\]|([^:]*))(?::\d*)?$/.exec(field)?.slice(1).join('').toLowerCase() ?? ''
}
