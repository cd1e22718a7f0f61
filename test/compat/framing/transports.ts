// Clients that keep the boundaries which ordinary libraries hide.
import { connect as connectPlain, type Socket } from 'node:net'
import { connect } from 'node:tls'
import { fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf'
import { methodRows } from '../../../src/wire/methods.js'
import { methodDescriptor } from '../../../src/wire/registry.js'
import { readFrames, textFrame, upgradeRequest } from '../../support/websocket-frames.js'

export interface Server {
  /** With TLS, without which etcd serves no JSON over HTTP/2. */
  readonly port: number
  /** For gRPC. With TLS, etcd frames it with Go's HTTP server instead of grpc-go. */
  readonly plainPort: number
  readonly ca: string | Buffer
}

export interface Request {
  readonly route: string
  readonly message: object
  /** For a stream that stays open, the number of responses to read. */
  readonly responses?: number
}

/** Returns one description for each unit of the response: a body, chunk, frame or message. */
export type Transport = (server: Server, request: Request) => Promise<string[]>

/** Replaces each line with `json`, or with `fragment` if it cannot be parsed on its own. */
function shapeOf(bytes: Buffer): string {
  return bytes.toString().replace(/[^\n]+/g, (line) => {
    try {
      JSON.parse(line)
      return 'json'
    } catch {
      return 'fragment'
    }
  })
}

const open = (server: Server, protocol: string) =>
  connect({ ...server, host: '127.0.0.1', ALPNProtocols: [protocol] })

/** Counts the newlines of the JSON, but not the CRLFs of HTTP. */
function countLines(bytes: Buffer): number {
  let count = 0
  for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, at + 1)) {
    if (bytes[at - 1] !== 13) count++
  }
  return count
}

const maxResponseBytes = 4_000_000

async function read(stream: AsyncIterable<Buffer>, isComplete: (bytes: Buffer) => boolean) {
  const bytes = Buffer.allocUnsafe(maxResponseBytes)
  let length = 0
  for await (const chunk of stream) {
    bytes.set(chunk, length)
    length += chunk.length
    if (isComplete(bytes.subarray(0, length))) break
  }
  return bytes.subarray(0, length)
}

const afterHeaders = (bytes: Buffer) => bytes.subarray(bytes.indexOf('\r\n\r\n') + 4)

export const http1 =
  (version: string): Transport =>
  async (server, request) => {
    const socket = open(server, 'http/1.1')
    const text = JSON.stringify(request.message)
    socket.write(
      `POST /v3/${request.route} HTTP/${version}\r\nHost: localhost\r\nConnection: close\r\n` +
        `Content-Length: ${text.length}\r\n\r\n${text}`,
    )
    const bytes = await read(socket, (all) => countLines(all) === request.responses)
    const headers = bytes.toString('latin1', 0, bytes.indexOf('\r\n\r\n'))
    let body = afterHeaders(bytes)
    if (!/transfer-encoding: chunked/i.test(headers)) {
      return [`${/content-length/i.test(headers) ? 'sized' : 'unsized'} ${shapeOf(body)}`]
    }
    const chunks: string[] = []
    for (;;) {
      const start = body.indexOf('\r\n') + 2
      const size = Number.parseInt(body.toString('latin1', 0, start), 16)
      if (!size) return chunks
      chunks.push(`chunk ${shapeOf(body.subarray(start, start + size))}`)
      body = body.subarray(start + size + 2)
    }
  }

export const webSocket: Transport = async (server, request) => {
  const socket = open(server, 'http/1.1')
  socket.write(upgradeRequest(request.route))
  socket.once('readable', () => socket.write(textFrame(request.message)))
  const framesOf = (bytes: Buffer) => readFrames(afterHeaders(bytes))
  const bytes = await read(socket, (all) => {
    const frames = framesOf(all)
    return frames.at(-1)?.kind === 'close' || frames.length >= (request.responses ?? Infinity)
  })
  return framesOf(bytes).map(({ kind, payload }) =>
    kind === 'close' ? kind : `${kind} ${shapeOf(payload)}`,
  )
}

const types = { data: 0, headers: 1, reset: 3, settings: 4, windowUpdate: 8 }
const [endStream, endHeaders] = [1, 4]

function http2Frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, stream)
  header.writeUIntBE(payload.length, 0, 3)
  return Buffer.concat([header, payload])
}

/** Opens the windows wide, so that flow control splits no frame. */
function http2Request(path: string, contentType: string, body: Buffer): Buffer {
  const window = [0x10, 0, 0, 0]
  const fields = Object.entries({
    ':method': 'POST',
    ':scheme': 'https',
    ':authority': 'localhost',
    ':path': path,
    'content-type': contentType,
    ...(contentType === 'application/grpc' && { te: 'trailers' }),
  }).flatMap((field) => [0, ...field.flatMap((text) => [text.length, ...Buffer.from(text)])])
  return Buffer.concat([
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    http2Frame(types.settings, 0, 0, Buffer.of(0, 4, ...window)),
    http2Frame(types.windowUpdate, 0, 0, Buffer.from(window)),
    http2Frame(types.headers, endHeaders, 1, Buffer.from(fields)),
    http2Frame(types.data, endStream, 1, body),
  ])
}

/**
 * Lists a stream's header blocks and messages. `describe` returns the shapes of the messages in
 * consecutive DATA frames, or undefined if the last message continues.
 */
async function http2Units(
  socket: Socket,
  sent: Buffer,
  { responses }: Request,
  describe: (data: Buffer) => string[] | undefined,
): Promise<string[]> {
  socket.write(sent)
  const units: string[] = []
  const data = Buffer.allocUnsafe(maxResponseBytes)
  let [rest, length, count] = [Buffer.alloc(0), 0, 0]
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk])
    while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
      const [type, flags, stream] = [rest[3], rest.readUInt8(4), rest.readUInt32BE(5)]
      const payload = rest.subarray(9, 9 + rest.readUIntBE(0, 3))
      rest = rest.subarray(9 + payload.length)
      if (stream === 0) continue
      if (type === types.reset) return [...units, 'reset']
      if (type === types.headers) units.push('headers')
      if (type === types.data && payload.length > 0) {
        length += payload.copy(data, length)
        const shapes = describe(data.subarray(0, length))
        if (shapes !== undefined) {
          units.push(`${length > payload.length ? 'frames' : 'frame'} ${shapes.join('')}`)
          count += shapes.length
          length = 0
        }
      }
      if (flags & endStream || count >= (responses ?? Infinity)) return units
    }
  }
  return units
}

export const http2: Transport = (server, request) => {
  const body = Buffer.from(JSON.stringify(request.message))
  const sent = http2Request(`/v3/${request.route}`, 'application/json', body)
  return http2Units(open(server, 'h2'), sent, request, (data) => {
    const ending = request.responses === undefined ? /[}\n]/ : /\n/
    if (!ending.test(data.toString('latin1', data.length - 1))) return undefined
    const shape = shapeOf(data)
    return shape.includes('fragment') ? undefined : shape.split(/(?<=\n)/)
  })
}

export const grpc: Transport = (server, request) => {
  const [path = ''] = [...methodRows].find(([, row]) => row.routes?.includes(request.route)) ?? []
  const input = methodDescriptor(path)?.input
  if (input === undefined) throw new Error(`no method for ${request.route}`)
  const message = toBinary(input, fromJson(input, request.message as JsonValue))
  const body = Buffer.of(0, 0, 0, 0, message.length, ...message)
  const socket = connectPlain(server.plainPort, '127.0.0.1')
  return http2Units(socket, http2Request(path, 'application/grpc', body), request, (data) => {
    const shapes = []
    let at = 0
    for (; at + 5 <= data.length; at += 5 + data.readUInt32BE(at + 1)) shapes.push('message')
    return at === data.length ? shapes : undefined
  })
}
