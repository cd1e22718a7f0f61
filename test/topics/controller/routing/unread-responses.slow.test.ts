// Every transport must report its unsent responses to the memory budget, and be able to drop them.
import { once } from 'node:events'
import { request as post } from 'node:http'
import { connect } from 'node:http2'
import type { Readable } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { UnsentResponses } from '../../../../src/base/budgets/unsent-responses.js'
import { freePort } from '../../../../src/embed/testing/free-ports.js'
import { TopicsService } from '../../../../src/wire/generated/services.js'
import { ReadRequest } from '../../../../src/wire/index.js'
import { hostKinds } from '../../../support/hosts.js'
import { serveMember } from '../../../support/served-member.js'
import { FixtureClient } from '../../../upgrade/fixture-client.js'

const recordBytes = 1_000_000
const json = JSON.stringify({ topic: 'orders' })

function http2Call(url: string, path: string, type: string, body: Buffer | string): Readable {
  const session = connect(url).on('error', () => {})
  onTestFinished(() => session.destroy())
  const headers = { ':method': 'POST', ':path': path, 'content-type': type, te: 'trailers' }
  return session.request(headers).end(body)
}

const transports = {
  grpc: async (url: string, method: 'read' | 'follow') => {
    const message = ReadRequest.encode(ReadRequest.create({ topic: 'orders' }))
    const body = Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message])
    return http2Call(url, TopicsService[method].path, 'application/grpc', body)
  },
  'json over HTTP/2': async (url: string, method: string) =>
    http2Call(url, `/v3/metastore/topics/${method}`, 'application/json', json),
  'json over HTTP/1.1': async (url: string, method: string) => {
    const options = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const sent = post(`${url}/v3/metastore/topics/${method}`, options).end(json)
    return (await once(sent, 'response'))[0] as Readable
  },
}

test.each(hostKinds)('unread responses count until they are read or dropped (%s)', async (host) => {
  const url = `http://127.0.0.1:${await freePort()}`
  await using _member = await serveMember('--grpc-server', host, '--listen-client-urls', url)
  using client = new FixtureClient(new URL(url).host)
  await client.send(TopicsService.createTopic, {
    name: 'orders',
    partitions: 1,
    replicationFactor: 1,
  })
  await client.send(TopicsService.append, { topic: 'orders', records: [Buffer.alloc(recordBytes)] })
  const spy = vi.spyOn(UnsentResponses.prototype, 'set')
  onTestFinished(() => spy.mockRestore())
  const backlogs = () => [...new Set(spy.mock.contexts as UnsentResponses[])]
  const usedBytes = () => backlogs().reduce((sum, { unsentBytes }) => sum + unsentBytes, 0)
  const poll = <T>(look: () => T) => expect.poll(look, { interval: 2 })

  for (const [name, open] of Object.entries(transports)) {
    if (host === 'grpc-js' && name === 'json over HTTP/2') continue
    // Without flow control, the socket buffers take the whole response.
    const stalls = name !== 'json over HTTP/1.1'
    for (const method of ['read', 'follow'] as const) {
      for (const ending of stalls ? ['read', 'cancel', 'reset'] : ['read']) {
        const response = (await open(url, method)).on('error', () => {})
        if (stalls) {
          await once(response, 'response')
          expect(usedBytes(), `${name} ${method}`).toBeGreaterThan(recordBytes / 2)
        }
        if (ending === 'cancel') response.destroy()
        if (ending === 'reset') backlogs().at(-1)?.discard()
        response.resume()
        if (ending === 'reset') await poll(() => response.closed).toBe(true)
        await poll(usedBytes).toBe(0)
        response.destroy()
      }
    }
  }
})
