import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished, vi } from 'vitest'
import { s3Variables } from '../support/s3-variables.js'

export type MockRequest = Pick<IncomingMessage, 'method' | 'url' | 'headers'> & { body: string }
export type Respond = (response: ServerResponse, request: MockRequest) => unknown

/**
 * Points the `AWS_*` variables at a loopback server until the test ends. The server uses each of
 * `script` for one request, and the last for all further ones.
 */
export async function mockServer(...script: Respond[]) {
  const requests: MockRequest[] = []
  const server = createServer(async (incoming, response) => {
    const { method, url, headers } = incoming
    const request = { method, url, headers, body: String(await buffer(incoming).catch(() => '')) }
    const respond = script[requests.length] ?? script.at(-1)
    requests.push(request)
    respond?.(response, request)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  for (const [name, value] of Object.entries(s3Variables(endpoint))) vi.stubEnv(name, value)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    server.close().closeAllConnections()
  })
  return { endpoint, requests }
}

export const succeed =
  (body = '', ETag = '"1"'): Respond =>
  (response) =>
    response.setHeader('ETag', ETag).end(body)

/** Like S3, repeats the request's credentials in the message. */
export const fail =
  (status: number, code: string): Respond =>
  (response, { headers, body }) => {
    const echo = `${headers.authorization} ${headers['x-amz-security-token']} ${body.replaceAll('&', ' ')}`
    const error = `<Error><Code>${code}</Code><Message>${echo}</Message></Error>`
    response
      .writeHead(status)
      .end(body.includes('Action=') ? `<ErrorResponse>${error}</ErrorResponse>` : error)
  }

export const stall: Respond = () => {}
