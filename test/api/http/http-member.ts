import { once } from 'node:events'
import { type IncomingMessage, type RequestOptions, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { type ServedMember, serveMember } from '../../support/served-member.js'

export interface Answer {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly text: string
}

/** An in-process member with HTTP client helpers. */
export interface HttpMember extends ServedMember {
  readonly port: number
  get(path: string, headers?: RequestOptions['headers']): Promise<Answer>
  /** Strings are sent unchanged, and other values as JSON. */
  post(path: string, body: unknown, headers?: RequestOptions['headers']): Promise<Answer>
  /** Opens a raw connection. */
  open(): Promise<Socket>
}

/** Like {@link serveMember}, but listens on a free port. */
export async function serveHttp(...flags: readonly string[]): Promise<HttpMember> {
  const served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0', ...flags)
  const port = Number(new URL(served.url).port)
  return {
    ...served,
    port,
    get: (path, headers = {}) => ask(port, { method: 'GET', path, headers }, ''),
    post: (path, body, headers = {}) => {
      const text = typeof body === 'string' ? body : JSON.stringify(body)
      return ask(port, { method: 'POST', path, headers }, text)
    },
    async open() {
      const socket = connect(port, '127.0.0.1')
      socket.on('error', () => {})
      await once(socket, 'connect')
      return socket
    },
  }
}

/** Sends one request on a new connection and reads the full response. */
export async function ask(port: number, options: RequestOptions, body: string): Promise<Answer> {
  const sent = request({ host: '127.0.0.1', port, agent: false, ...options })
  sent.end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  let text = ''
  response.setEncoding('utf8')
  for await (const part of response) text += part
  return { status: response.statusCode ?? 0, headers: response.headers, text }
}

/** Reads until the server closes the connection. */
export async function readAll(socket: Socket): Promise<string> {
  let text = ''
  socket.setEncoding('latin1').on('data', (part: string) => {
    text += part
  })
  await new Promise((resolve) => socket.once('close', resolve))
  return text
}
