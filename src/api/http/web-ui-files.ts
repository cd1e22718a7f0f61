import { createHash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { extname, join, relative, sep } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { packagePath } from '../../base/disk/package-files.js'
import type { Exchange, Fields } from './transport/exchange.js'

/**
 * Restricts the web UI to its own scripts and server. Trusted Types make the browser refuse to
 * interpret keys or values as markup.
 */
const securityFields: Fields = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; '),
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}

interface WebUiFile {
  readonly bytes: Buffer
  /** Set by the first request that accepts gzip. */
  zipped?: Promise<Buffer>
  readonly fields: Fields
  readonly tag: string
}

/** Static files of the web UI. They are small, so they are kept in memory. */
export class WebUiFiles {
  readonly #files: ReadonlyMap<string, WebUiFile>

  private constructor(files: ReadonlyMap<string, WebUiFile>) {
    this.#files = files
  }

  /** Rejects if the web UI has not been built. */
  static async read(folder = packagePath('dist', 'ui')): Promise<WebUiFiles> {
    const entries = await readdir(folder, { recursive: true, withFileTypes: true })
    const files = entries
      .filter((entry) => entry.isFile() && types[extname(entry.name)] !== undefined)
      .map((entry) => join(entry.parentPath, entry.name))
    const read = files.map(async (file) => {
      const path = `/${relative(folder, file).split(sep).join('/')}`
      return [path === '/index.html' ? '/' : path, await readWebUiFile(file, path)] as const
    })
    return new WebUiFiles(new Map(await Promise.all(read)))
  }

  /** Returns false if the file does not exist. */
  async serve(exchange: Exchange, path: string): Promise<boolean> {
    const file = this.#files.get(path)
    if (file === undefined) return false
    if (exchange.header('if-none-match') === file.tag) {
      exchange.respond(304, file.fields, '')
      return true
    }
    const isZipped = /\bgzip\b/.test(exchange.header('accept-encoding') ?? '')
    if (isZipped) file.zipped ??= promisify(gzip)(file.bytes)
    const bytes = (isZipped && (await file.zipped)) || file.bytes
    const encoding: Fields = isZipped ? { 'content-encoding': 'gzip' } : {}
    exchange.begin(200, { ...file.fields, ...encoding, 'content-length': String(bytes.length) })
    if (exchange.method !== 'HEAD') exchange.write(bytes)
    exchange.end()
    return true
  }
}

async function readWebUiFile(file: string, path: string): Promise<WebUiFile> {
  const bytes = await readFile(file)
  const tag = `"${createHash('sha256').update(bytes).digest('base64url').slice(0, 22)}"`
  // All other files have a content hash in their name.
  const caching = path === '/index.html' ? 'no-cache' : 'public, max-age=31536000, immutable'
  const fields = {
    ...securityFields,
    'content-type': types[extname(path)] ?? '',
    'cache-control': caching,
    etag: tag,
    vary: 'accept-encoding',
  }
  return { bytes, fields, tag }
}
