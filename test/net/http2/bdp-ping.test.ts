import type { Socket } from 'node:net'
import { Writable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { nextTurn } from '../../../src/base/time/timers.js'
import { FlushScheduler, FrameWriter, WriteBuffer } from '../../../src/net/http2/frame-writer.js'
import { flags, frameTypes } from '../../../src/net/http2/protocol.js'
import { data, headers, ping, settings } from '../../support/frames.js'
import { TestServer } from './test-server.js'

const bdp = '\x02\x04\x10\x10\x09\x0e\x07\x07'

/** Defers frames indefinitely, so that the tests do not race with the timer. */
class TimerlessScheduler extends FlushScheduler {
  override addDeferred(): void {}
}

function recordingWriter() {
  const writes: Buffer[] = []
  const socket = new Writable({
    write(chunk: Buffer, _encoding, done) {
      writes.push(Buffer.from(chunk))
      done()
    },
  })
  const buffer = new WriteBuffer(socket as Socket, new TimerlessScheduler(), () => {})
  return { writes, writer: new FrameWriter(buffer) }
}

describe("the acknowledgement of grpc-go's BDP ping", () => {
  test('follows the next response in the same socket write, once', async () => {
    const { writes, writer } = recordingWriter()
    writer.acknowledgeBdpPingLater()
    await nextTurn()
    expect(writes).toEqual([])
    for (const streamId of [1, 3]) {
      writer.data(streamId, Buffer.alloc(0), Buffer.from('body'))
      await nextTurn()
    }
    expect(writes).toEqual([Buffer.concat([data(1, 'body'), ping(bdp, true)]), data(3, 'body')])
  })

  test('is sent for each of several pings on an idle connection', async () => {
    await using server = await TestServer.start()
    const client = await server.client()
    for (const count of [1, 3]) {
      client.send(...Array.from({ length: count }, () => ping(bdp)))
      for (let left = count; left > 0; left--) {
        const answer = await client.next(frameTypes.ping)
        expect([answer.flags, answer.payload.toString()]).toEqual([flags.acknowledge, bdp])
      }
    }
  })

  test.each([
    { when: 'is deferred after a complete response', windowBytes: 100, order: ['ordinary', bdp] },
    {
      when: 'is prompt while flow control blocks a body',
      windowBytes: 3,
      order: [bdp, 'ordinary'],
    },
  ])('$when', async ({ windowBytes, order }) => {
    await using server = await TestServer.start()
    const client = await server.client()
    client.send(settings([4, windowBytes]), headers(1))
    await client.settled()
    server.requests[0]?.answer(Buffer.from('abcdefgh'))
    await client.next(frameTypes.data)
    client.send(ping(bdp), ping('ordinary'))
    const answers = [await client.next(frameTypes.ping), await client.next(frameTypes.ping)]
    expect(answers.map(({ payload }) => payload.toString())).toEqual(order)
  })
})
