import { constants } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { Channel, callOn } from '../../../src/client/transport/channel.js'
import { responseOf } from '../../../src/client/transport/open-call.js'
import { connect } from '../../../src/index.js'
import { KvService } from '../../../src/wire/generated/services.js'
import { createMetastore } from '../../support/embedded-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { lastStreamId, recordSessions } from '../../support/http2-sessions.js'
import { take } from '../client-fixture.js'
import { respondEmpty, scriptedServer } from './scripted-servers.js'

test.each([1, 200_000])(
  'writes of %i bytes and a watch continue when the stream IDs run out',
  async (bytes) => {
    const sessionsOf = recordSessions()
    await using server = await createMetastore()
    await using client = connect(server.endpoints, { timeoutMs: 60_000 })
    const events = take(client.watch('key'), 11)
    await client.put('key', 'first')
    const [session] = sessionsOf(KvService.put)
    session.setNextStreamID(lastStreamId - 4)
    const puts = Array.from({ length: 10 }, () => client.put('key', 'x'.repeat(bytes)))
    expect(Math.max(...(await Promise.all(puts)))).toBe(12)
    expect(await events).toHaveLength(11)
    await expect.poll(() => session.destroyed).toBe(true)
  },
)

/** A channel whose clock moves only by hand, so that no probe replaces its connection. */
async function channelTo(script: Parameters<typeof scriptedServer>[0]) {
  const sessionsOf = recordSessions()
  const { endpoint } = await scriptedServer(script)
  const clock = new FakeClock()
  const addresses = [{ host: '127.0.0.1', port: Number(endpoint.split(':').pop()), tls: undefined }]
  const channel = new Channel({ addresses, clock, login: undefined, firstContactTimeoutMs: 1000 })
  onTestFinished(() => channel.close())
  const put = async () => {
    const link = await channel.connect(new CancelSource())
    const response = responseOf(callOn(link, KvService.put.path, Buffer.alloc(0)), undefined)
    return response.then(
      () => 'ok',
      ({ code }) => code,
    )
  }
  return { clock, put, sessions: () => sessionsOf(KvService.put) }
}

test('a connection without stream IDs is replaced at once', async () => {
  const { put, sessions } = await channelTo((stream) => respondEmpty(stream))
  await put()
  sessions()[0].setNextStreamID(lastStreamId)
  expect([await put(), await put(), await put()]).toEqual(['ok', 'unreachable', 'ok'])
})

test.each(['REFUSED_STREAM', 'ENHANCE_YOUR_CALM'])(
  'a connection is replaced after a second of nothing but %s',
  async (name) => {
    const { clock, put, sessions } = await channelTo((stream, count) =>
      count === 2 || count === 5
        ? respondEmpty(stream)
        : stream.close(constants[`NGHTTP2_${name}`]),
    )
    for (let count = 1; count < 5; count++) {
      await put()
      await clock.advance(1000)
    }
    expect(sessions()).toHaveLength(1)
    expect(await put()).toBe('ok')
    expect(sessions()).toHaveLength(2)
  },
)

test("the client outlives nghttp2's limit of 1,000 canceled streams on the grpc-js host", async () => {
  const sessionsOf = recordSessions()
  await using server = await createMetastore({ grpcServer: 'grpc-js' })
  await using client = connect(server.endpoints, { timeoutMs: 60_000 })
  await client.put('key', 'value')
  const [session] = sessionsOf(KvService.put)
  const headers = {
    ':method': 'POST',
    ':path': KvService.range.path,
    'content-type': 'application/grpc',
  }
  const streams = Array.from({ length: 1500 }, () => session.request(headers).on('error', () => {}))
  await client.get('key')
  await new Promise(setImmediate)
  for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL)
  expect(await client.get('key')).toBe('value')
})
