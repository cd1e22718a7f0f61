import { isIPv4 } from 'node:net'
import { resolve } from 'node:path'
import { parseUrl } from '../../../base/network/url.js'
import { readWith, type ValueSchema } from './values.js'

/** Where an issuer's JSON Web Key Set comes from. Paths are absolute. */
export type KeySetSource =
  { readonly path: string } | { readonly url: string; readonly caPath: string | undefined }

export interface LoginIssuerConfiguration {
  readonly issuer: string
  readonly audience: string
  readonly source: KeySetSource
}

const fieldNames: readonly string[] = ['issuer', 'audience', 'jwks-file', 'jwks-url', 'ca-file']

/**
 * Reads `issuer=…,audience=…,jwks-url=…`. Each `issuer=` begins another issuer, so repeated flags
 * and the items of a list are joined with commas.
 */
export function loginIssuers(): ValueSchema<readonly LoginIssuerConfiguration[]> {
  return readWith((text) => {
    const issuers: LoginIssuerConfiguration[] = []
    for (const entry of text === '' ? [] : text.split(/,(?=\s*issuer=)/)) {
      const read = readIssuer(entry.trim())
      if (typeof read === 'string') return read
      if (issuers.some(({ issuer }) => issuer === read.issuer)) return 'must not repeat an issuer'
      issuers.push(read)
    }
    return issuers
  })
}

/** Returns an error message if the text is invalid. */
function readIssuer(text: string): LoginIssuerConfiguration | string {
  const fields = new Map<string, string>()
  for (const part of text.split(',')) {
    const [, name = '', value = ''] = /^([^=]*)=(.+)$/.exec(part.trim()) ?? []
    if (!fieldNames.includes(name)) {
      return `must have fields of the form name=value, where name is one of ${fieldNames.join(', ')}`
    }
    if (fields.has(name)) return `must not repeat ${name}; begin each issuer with issuer=`
    fields.set(name, value)
  }
  const issuer = fields.get('issuer')
  if (issuer === undefined || !text.startsWith('issuer=')) return 'must begin with issuer='
  const audience = fields.get('audience')
  if (audience === undefined) return 'must have an audience that names this cluster'
  const source = readSource(fields)
  return typeof source === 'string' ? source : { issuer, audience, source }
}

function readSource(fields: ReadonlyMap<string, string>): KeySetSource | string {
  const path = fields.get('jwks-file')
  const urlText = fields.get('jwks-url')
  const caPath = fields.get('ca-file')
  if ((path === undefined) === (urlText === undefined)) {
    return 'must have either jwks-file or jwks-url'
  }
  const url = parseUrl(urlText ?? '')
  const isSecure = url?.protocol === 'https:'
  if (caPath !== undefined && !isSecure) return 'must have an https jwks-url to use ca-file'
  if (path !== undefined) return { path: resolve(path) }
  if (url === undefined || !(isSecure || (url.protocol === 'http:' && isLoopback(url.hostname)))) {
    return 'must have an https jwks-url, or an http one on loopback'
  }
  if (url.username || url.password) return 'must not have a user or password in jwks-url'
  return { url: url.href, caPath: caPath && resolve(caPath) }
}

/** Takes a host name as the URL parser normalizes it. */
function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || (isIPv4(host) && host.startsWith('127.'))
}
