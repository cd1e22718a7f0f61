// Reads the JSON Web Key Set of a `--login-issuer` from its file or URL.

import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { get as getHttp, type IncomingMessage } from 'node:http'
import { get as getHttps } from 'node:https'
import { type CancelSignal, toAbortSignal } from '../base/async/cancel-signal.js'
import { decodeText } from '../base/encoding/text-decoding.js'
import type { KeySetSource } from '../member/configuration/index.js'

const maxBytes = 1024 * 1024

/** Follows no redirect, so keys come only from where the operator said. */
export async function readKeySet(source: KeySetSource, cancel: CancelSignal): Promise<string> {
  const signal = toAbortSignal(cancel)
  if ('path' in source) return readRegularFile(source.path, signal)
  const { url, caPath } = source
  const ca = caPath === undefined ? undefined : await readRegularFile(caPath, signal)
  // Node takes an empty string to mean its default CAs.
  if (ca === '') throw new Error(`${caPath} is empty`)
  const headers = { accept: 'application/json', 'user-agent': 'metastore' }
  const get = url.startsWith('https:') ? getHttps : getHttp
  const request = get(url, { ca, signal, headers, rejectUnauthorized: true })
  // After the response has begun, reading it reports the error.
  request.on('error', () => {})
  try {
    const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
    if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`)
    return await readText(response)
  } catch (error) {
    // With several addresses, Node reports their errors under an empty message.
    throw (error as Partial<AggregateError>).errors?.[0] ?? error
  } finally {
    request.destroy()
  }
}

/** A pipe could be read only once, and would block a thread after that. */
async function readRegularFile(path: string, signal: AbortSignal): Promise<string> {
  if (!(await stat(path)).isFile()) throw new Error(`${path} is not a regular file`)
  return readText(createReadStream(path, { signal }))
}

async function readText(stream: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    if (bytes > maxBytes) throw new Error('larger than 1 MiB')
    chunks.push(chunk)
  }
  return decodeText(Buffer.concat(chunks))
}
