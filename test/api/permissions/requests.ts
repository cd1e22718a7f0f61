import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2'
import { fromBinary, fromJson, type JsonObject, toBinary, toJsonString } from '@bufbuild/protobuf'
import { methodDescriptor } from '../../../src/wire/registry.js'

const frameHeaderBytes = 5

/** The first response as JSON, or the error. */
export interface Outcome {
  readonly isOk: boolean
  readonly text: string
}

export function sendGrpc(
  session: ClientHttp2Session,
  path: string,
  request: JsonObject,
): Promise<Outcome> {
  const method = methodDescriptor(path)
  if (method === undefined) throw new Error(`no descriptor for ${path}`)
  const { input, output } = method
  const message = toBinary(input, fromJson(input, request))
  const frame = Buffer.concat([Buffer.alloc(frameHeaderBytes), message])
  frame.writeUInt32BE(message.length, 1)
  return exchange(session, path, 'application/grpc', frame, (bytes, isComplete) => {
    if (!isComplete && method.methodKind === 'unary') return undefined
    const body = bytes.subarray(frameHeaderBytes)
    if (bytes.length < frameHeaderBytes || body.length < bytes.readUInt32BE(1)) return undefined
    const response = fromBinary(output, body.subarray(0, bytes.readUInt32BE(1)))
    return { isOk: true, text: toJsonString(output, response) }
  })
}

export function sendJson(
  session: ClientHttp2Session,
  route: string,
  request: JsonObject,
): Promise<Outcome> {
  const body = Buffer.from(JSON.stringify(request))
  return exchange(session, `/v3/${route}`, 'application/json', body, (bytes, isComplete) => {
    if (!isComplete && !bytes.includes('\n')) return undefined
    const [text = ''] = bytes.toString().split('\n')
    const { code, error, result } = JSON.parse(text)
    if (!isComplete && result === undefined) return undefined
    return { isOk: code === undefined && error === undefined, text }
  })
}

/**
 * Cancels the request as soon as `read` has an outcome, because some streams never end. Other requests
 * must run to their end: Node's HTTP/2 sessions limit the rate of cancellations.
 */
function exchange(
  session: ClientHttp2Session,
  path: string,
  type: string,
  body: Buffer,
  read: (received: Buffer, isComplete: boolean) => Outcome | undefined,
): Promise<Outcome> {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': type,
    te: 'trailers',
  })
  return new Promise<Outcome>((resolve, reject) => {
    let received = Buffer.alloc(0)
    let text = ''
    const onHeaders = (headers: IncomingHttpHeaders) => {
      text = decodeURIComponent(String(headers['grpc-message']))
    }
    stream.on('response', onHeaders).on('trailers', onHeaders).on('error', reject)
    stream.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      const outcome = read(received, false)
      if (outcome !== undefined) resolve(outcome)
    })
    stream.on('close', () => resolve(read(received, true) ?? { isOk: false, text }))
    stream.end(body)
  }).finally(() => stream.destroy())
}
