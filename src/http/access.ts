import { isIP } from 'node:net'
import { statusNumbers } from '../api/index.js'
import { excerpt } from '../base/quoting.js'
import type { Exchange, Fields } from './exchange.js'

export interface AccessRules {
  /** Origins whose scripts may use the server; `*`: all. */
  readonly origins: ReadonlySet<string>
  /** The names in `Host` under which the server answers in plain text; `*`: all. */
  readonly hosts: ReadonlySet<string>
}

/**
 * Decides whether a request is answered at all. Browsers send the requests of any page to a server on the user's own
 * machine. They say in `Origin` whose page it is, and programs other than browsers send no such field.
 *
 * A page of the server itself may use it. But when the name of a foreign page is made to point at this machine (DNS
 * rebinding), its requests look as if they came from the server's own page. So the server has to be called by an address,
 * by `localhost`, or by a name among {@link AccessRules.hosts}. Over TLS the certificate sees to that.
 *
 * Answers true after it has refused the request.
 */
export function refuses(exchange: Exchange, { origins, hosts }: AccessRules): boolean {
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

/** The host in a `Host` field, without the port and the brackets of an IPv6 address. */
function nameOf(field = ''): string {
  return /^(?:\[(.*)\]|([^:]*))(?::\d*)?$/.exec(field)?.slice(1).join('').toLowerCase() ?? ''
}

/** Whether no foreign page can have that name. */
function isOwnName(host: string): boolean {
  return host === 'localhost' || isIP(host) !== 0
}
