import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { FrameParser } from '../../../src/net/http2/frame-parser.js'
import { ConnectionError, clientPreface } from '../../../src/net/http2/protocol.js'
import { cases } from '../../support/effort.js'
import type { FrameClient } from '../../support/frame-client.js'
import {
  connectionPreface,
  continuation,
  data,
  type Field,
  frame,
  get,
  goAway,
  headers,
  paddedData,
  ping,
  post,
  priority,
  resetStream,
  settings,
  settingsAcknowledged,
  windowUpdate,
} from '../../support/frames.js'
import { mutated, mutation } from '../../support/mutations.js'
import { waitFor } from '../../support/wait-for.js'
import { TestServer } from './test-server.js'

const streamId = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: 0, max: 9 }).map((number) => 2 * number + 1) },
  { weight: 1, arbitrary: fc.integer({ min: 0, max: 0x7fff_ffff }) },
)
const size = fc.oneof(fc.nat(40), fc.constantFrom(0, 16_384, 65_535, 0x7fff_ffff, 0xffff_ffff))
const field: fc.Arbitrary<Field> = fc.tuple(
  fc.constantFrom('x', 'te', 'Upper', ':path', ':late', 'content-length', 'connection', ''),
  fc.constantFrom('', 'a', '5', 'trailers', ' ', '\0', 'y'.repeat(3000)),
)
const fields = fc.array(field, { maxLength: 3 }).map((more): readonly Field[] => [...post, ...more])
const setting = fc.tuple(fc.nat(7), size)

/** A frame that is usually valid. */
const anyFrame: fc.Arbitrary<Buffer> = fc.oneof(
  fc.tuple(streamId).map(([id]) => get(id)),
  fc
    .tuple(streamId, fc.boolean(), fc.boolean())
    .map(([id, endStream, endHeaders]) => headers(id, { endStream, endHeaders })),
  fc
    .tuple(streamId, fields, fc.boolean())
    .map(([id, list, endStream]) => headers(id, { fields: list, endStream })),
  fc
    .tuple(streamId, fc.nat(300), fc.boolean())
    .map(([id, length, end]) => data(id, Buffer.alloc(length, 'd'), end)),
  fc
    .tuple(streamId, fc.nat(255), fc.boolean())
    .map(([id, padding, end]) => paddedData(id, 'padded', padding, end)),
  fc
    .tuple(streamId, fc.uint8Array({ maxLength: 30 }), fc.boolean())
    .map(([id, bytes, end]) => continuation(id, Buffer.from(bytes), end)),
  fc.tuple(streamId, size).map(([id, bytes]) => windowUpdate(id, bytes)),
  fc.tuple(streamId).map(([id]) => resetStream(id)),
  fc.tuple(streamId, streamId).map(([id, other]) => priority(id, other)),
  fc.array(setting, { maxLength: 4 }).map((entries) => settings(...entries)),
  fc.constantFrom(settingsAcknowledged, ping(), goAway(), data(1, 'x', true)),
  fc
    .tuple(fc.nat(12), fc.nat(255), streamId, fc.uint8Array({ maxLength: 40 }))
    .map(([type, bits, id, payload]) => frame(type, bits, id, Buffer.from(payload))),
)

/** Client input: frames in random order, some of them corrupted. */
const clientBytes: fc.Arbitrary<Buffer> = fc
  .tuple(fc.array(anyFrame, { maxLength: 25 }), fc.array(mutation, { maxLength: 2 }))
  .map(([frames, mutations]) =>
    mutations.reduce(mutated, Buffer.concat([connectionPreface, ...frames])),
  )

/**
 * The client's last frame may be incomplete and swallow some of these pings, but never all. If it
 * ends in the middle of one, the remaining bytes form an invalid frame.
 */
const manyPings = Buffer.concat(Array(1100).fill(ping('\xff'.repeat(8))))

/** The sizes of the packets in which the bytes are sent. */
const packetBytes = fc.array(fc.integer({ min: 1, max: 500 }), {
  minLength: 1,
  maxLength: 8,
})

describe('random bytes', () => {
  test('are parsed to the same frames however they are split', async () => {
    const randomBytes = fc
      .uint8Array({ maxLength: 300 })
      .map((bytes) => Buffer.concat([clientPreface, bytes]))
    await fc.assert(
      fc.property(fc.oneof(clientBytes, randomBytes), packetBytes, (bytes, sizes) => {
        expect(framesOf(bytes, sizes)).toEqual(framesOf(bytes, [bytes.length + 1]))
      }),
      { numRuns: cases(10000) },
    )
  })

  describe('sent to a connection', () => {
    let server: TestServer
    let otherClient: FrameClient

    beforeEach(async () => {
      server = await TestServer.start({ maxConcurrentStreams: 8, maxHeaderListBytes: 5000 })
      otherClient = await server.client()
    })

    afterEach(() => server[Symbol.asyncDispose]())

    test('cause a response or a close, without affecting other connections', async () => {
      let streamId = 1
      await fc.assert(
        fc.property(clientBytes, packetBytes, async (bytes, sizes) => {
          const client = await server.silentClient()
          client.decodesHeaders = false
          for (const packet of splitIntoPackets(bytes, sizes)) client.socket.write(packet)
          client.socket.write(manyPings)
          const answered = () => client.unread(6).length > 0 || client.isClosed
          await waitFor('it answers or closes', answered)
          otherClient.send(get(streamId))
          await otherClient.response(streamId)
          streamId += 2
          client.close()
          expect(server.internalErrors).toEqual([])
        }),
        { numRuns: cases(400) },
      )
      await waitFor(
        'all connections but one are closed',
        () => server.closedConnections === server.connections.length - 1,
      )
      const open = server.requests.filter(({ stream }) => stream.pendingBytes > 0)
      expect(open).toEqual([])
    })
  })
})

function splitIntoPackets(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const packets: Buffer[] = []
  for (let at = 0; at < bytes.length;) {
    const size = sizes[packets.length % sizes.length] ?? 1
    packets.push(bytes.subarray(at, at + size))
    at += size
  }
  return packets
}

/** Describes each frame, followed by the connection error, if any. */
function framesOf(bytes: Buffer, sizes: readonly number[]): string[] {
  const seen: string[] = []
  const parser = new FrameParser({
    frame(type, flags, streamId, from, start, end) {
      seen.push(`${type} ${flags} ${streamId} ${from.toString('hex', start, end)}`)
    },
  })
  try {
    for (const packet of splitIntoPackets(bytes, sizes)) parser.push(packet)
  } catch (thrown) {
    if (!(thrown instanceof ConnectionError)) throw thrown
    seen.push(`${thrown.code} ${thrown.message}`)
  }
  return seen
}
