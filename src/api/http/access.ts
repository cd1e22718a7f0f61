import { isIP } from 'node:net'
import { excerpt } from '../../base/encoding/quoting.js'
import { statusNumbers } from '../grpc/error-mapping.js'
import type { Exchange, Fields } from './exchange.js'

export interface AccessRules {
  /** Allowed CORS origins, or `*` for all. */
  readonly origins: ReadonlySet<string>
  /** Allowed `Host` names for plaintext requests, or `*` for all. */
  readonly hosts: ReadonlySet<string>
}

/**
 * Applies the origin and host checks. Any website can make a browser send requests to a server on
 * the user's machine. Browsers identify the site in `Origin`; other clients omit that header.
 *
 * Same-origin requests are allowed, but DNS rebinding can make a foreign site look same-origin. The
 * host must therefore be an IP address, `localhost` or one of {@link AccessRules.hosts}. Over TLS,
 * the certificate already prevents this.
 *
 * Returns true if it has rejected the request.
 */
export function rejectIfForbidden(exchange: Exchange, { origins, hosts }: AccessRules): boolean {
  const host = nameOf(exchange.header('host'))
  const { isSecure } = exchange.peer
  if (!isSecure && !hosts.has('*') && !hosts.has(host)) {
    exchange.respondText(421, `host ${excerpt(host)} is not allowed by --host-whitelist\n`)
    return true
  }
  const origin = exchange.header('origin')
  if (origins.has('*')) Object.assign(exchange.extraFields, corsFields('*'))
  else if (origin !== undefined && origins.has(origin)) {
    Object.assign(exchange.extraFields, corsFields(origin), { vary: 'origin' })
  } else if (origin !== undefined && exchange.method !== 'OPTIONS') {
    const isOwnPage = /^https?:\/\/(.*)$/.exec(origin)?.[1] === exchange.header('host')
    if (isOwnPage && (isSecure || isOwnName(host) || hosts.has(host))) return false
    const remedy = isOwnPage ? `--host-whitelist ${excerpt(host)}` : `--cors ${excerpt(origin)}`
    const message = `requests from origin ${excerpt(origin)} are not allowed; use ${remedy} to allow them`
    exchange.respondJson(403, { code: statusNumbers.PermissionDenied, message })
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

/** Whether the host is safe from DNS rebinding. */
function isOwnName(host: string): boolean {
  return host === 'localhost' || isIP(host) !== 0
}
