import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream'
import { deflateSync, gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { errorCodes, frameTypes } from '../../../src/net/http2/protocol.js'
import { stream, unary } from '../../../src/net/rpc/method.js'
import { cases } from '../../support/effort.js'
import { data, settings, windowUpdate } from '../../support/frames.js'
import { hostDifferences } from '../../support/host-differences.js'
import { hostKinds, runningCalls } from '../../support/hosts.js'
import { framed, type Running, serve, textMethod } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'
import { FrameCaller, flagged } from './frame-caller.js'

const ask = '/test.Text/Ask'
const talk = '/test.Text/Talk'
const ok = { code: 0, httpStatus: '200' }

describe.each(hostKinds)('the %s host', (kind) => {
  let running: Running
  let caller: FrameCaller

  beforeEach(async () => {
    running = await serve(kind, [
      unary(textMethod('Ask', 'unary'), (request: string) => `you said ${request}`),
      stream(textMethod('Talk', 'bidi-stream'), async (requests: AsyncIterable<string>, sink) => {
        for await (const request of requests) sink.send(`heard ${request}`)
      }),
    ])
    caller = await FrameCaller.connect(running.port)
  })

  afterEach(async () => {
    caller.client.close()
    await running.close()
  })

  describe('messages and frames', () => {
    test('a message can be split at any offset', async () => {
      const bytes = framed('in two')
      for (let at = 0; at <= bytes.length; at++) {
        const id = caller.begin(ask)
        caller.client.send(data(id, bytes.subarray(0, at)), data(id, bytes.subarray(at), true))
        expect(await caller.ending(id)).toMatchObject({ ...ok, messages: ['you said in two'] })
      }
    })

    test('a message can arrive one byte at a time', async () => {
      const id = caller.begin(ask)
      for (const byte of framed('slowly')) {
        caller.client.send(data(id, Buffer.from([byte])))
        await caller.client.settled()
      }
      caller.client.send(data(id, '', true))
      expect(await caller.ending(id)).toMatchObject({ ...ok, messages: ['you said slowly'] })
    })

    test('a frame can contain several messages, including empty ones', async () => {
      const body = Buffer.concat([framed('a'), framed(''), framed('b'), framed('')])
      expect(await caller.call(talk, body)).toMatchObject({
        ...ok,
        messages: ['heard a', 'heard ', 'heard b', 'heard '],
      })
    })

    test('arbitrary messages can be split into arbitrary frames', async () => {
      // One- to four-byte characters. fast-check's built-in set takes seconds to prepare.
      const unit = fc.constantFrom('a', '\0', 'ü', '漢', '\u{1f600}')
      const texts = fc.array(fc.string({ maxLength: 300, unit }), { maxLength: 20 })
      const cuts = fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1, maxLength: 20 })
      await fc.assert(
        fc.property(texts, cuts, async (sent, sizes) => {
          const messages = sent.map((text) => `t${Buffer.from(text)}`)
          const body = Buffer.concat(messages.map(framed))
          const id = caller.begin(talk)
          for (let at = 0, count = 0; at < body.length; count++) {
            const size = sizes[count % sizes.length] ?? 1
            caller.client.send(data(id, body.subarray(at, at + size)))
            at += size
          }
          caller.client.send(data(id, '', true))
          const { code, messages: heard } = await caller.ending(id)
          expect([code, heard]).toEqual([0, messages.map((text) => `heard ${text}`)])
        }),
        { numRuns: cases(100) },
      )
    })

    test('an oversized message is rejected as soon as its prefix arrives', async () => {
      const id = caller.begin(ask)
      caller.client.send(data(id, Buffer.from('00ffffffff78', 'hex')))
      expect(await caller.ending(id)).toMatchObject({ code: 8 })
    })

    test('the rest of a request is ignored once the response is complete', async () => {
      const id = caller.begin(ask)
      caller.client.send(data(id, framed('early')))
      expect(await caller.ending(id)).toMatchObject({ ...ok, messages: ['you said early'] })
      caller.client.send(data(id, framed('more')))
      if (hostDifferences.afterEarlyAnswer[kind] === 'told') {
        await caller.client.expectStreamError(id, errorCodes.noError)
      }
      caller.client.send(data(id, framed('and more')), data(id, '', true))
      expect(await caller.call(ask, 'after')).toMatchObject({ messages: ['you said after'] })
      await waitFor('no call runs', () => runningCalls(running.host) === 0)
    })
  })

  describe('compressed messages', () => {
    test.each([
      ['gzip', gzipSync('squeezed')],
      ['deflate', deflateSync('squeezed')],
    ])('are decompressed with %s', async (encoding, bytes) => {
      const body = Buffer.concat([flagged(1, bytes), framed('plain'), flagged(1, bytes)])
      const ending = await caller.call(talk, body, { 'grpc-encoding': encoding })
      expect(ending).toMatchObject({
        ...ok,
        messages: ['heard squeezed', 'heard plain', 'heard squeezed'],
      })
    })

    test('may decompress to the size limit', async () => {
      const body = flagged(1, gzipSync('x'.repeat(1000)))
      const ending = await caller.call(ask, body, { 'grpc-encoding': 'gzip' })
      expect(ending).toMatchObject({ ...ok, messages: [`you said ${'x'.repeat(1000)}`] })
    })

    test('that decompress beyond the limit fail with RESOURCE_EXHAUSTED', async () => {
      const bomb = gzipSync(Buffer.alloc(500_000))
      expect(bomb.length).toBeLessThan(1000)
      const ending = await caller.call(ask, flagged(1, bomb), { 'grpc-encoding': 'gzip' })
      expect(ending).toMatchObject({ code: 8, messages: [] })
    })

    test('with an unknown encoding fail with UNIMPLEMENTED', async () => {
      const ending = await caller.call(ask, flagged(1, Buffer.from('?')), {
        'grpc-encoding': 'snappy',
      })
      expect(ending.code).toBe(12)
    })
  })
})

describe.each(hostKinds)('malformed requests to the %s host', (kind) => {
  let running: Running
  let caller: FrameCaller
  let mayRead: () => void

  beforeEach(async () => {
    const reading = new Promise<void>((resolve) => {
      mayRead = resolve
    })
    running = await serve(kind, [
      unary(textMethod('Ask', 'unary'), (request: string) => `you said ${request}`),
      stream(textMethod('Talk', 'bidi-stream'), async (requests: AsyncIterable<string>, sink) => {
        await reading
        for await (const request of requests) sink.send(`heard ${request}`)
      }),
    ])
    caller = await FrameCaller.connect(running.port)
  })

  afterEach(async () => {
    caller.client.close()
    await running.close()
  })

  test.each([
    ['with an unknown flag', flagged(2, Buffer.from('x')), hostDifferences.unknownFlag],
    ['that is incomplete', framed('cut').subarray(0, 7), hostDifferences.messageCutShort],
    ['whose prefix is incomplete', framed('x').subarray(0, 3), hostDifferences.messageCutShort],
  ])('a message %s', async (_name, body, expected) => {
    mayRead()
    const [asked, talked] = expected[kind]
    expect(await caller.call(ask, body)).toMatchObject(asked)
    expect(await caller.call(talk, Buffer.concat([framed('whole'), body]))).toMatchObject(talked)
    await waitFor('no call runs', () => runningCalls(running.host) === 0)
  })

  test('a corrupt gzip message fails with INTERNAL', async () => {
    const body = flagged(1, Buffer.from('not gzip'))
    const ending = await caller.call(ask, body, { 'grpc-encoding': 'gzip' })
    expect(ending).toMatchObject(hostDifferences.damagedGzip[kind])
  })

  test('a compressed message without an encoding', async () => {
    const ending = await caller.call(ask, flagged(1, gzipSync('x')))
    expect(ending).toMatchObject(hostDifferences.compressedByNothing[kind])
  })

  test('get the list of supported encodings', async () => {
    const told = async (encoding: string, flag: number): Promise<string | undefined> => {
      const id = caller.begin(ask, { 'grpc-encoding': encoding })
      caller.client.send(data(id, flagged(flag, Buffer.from('x')), true))
      return (await caller.client.response(id)).fields['grpc-accept-encoding']
    }
    const expected = hostDifferences.encodingsRead[kind]
    expect(await told('identity', 0)).toBe(expected.answered)
    expect(await told('snappy', 1)).toBe(expected.refused)
  })

  test('a second message in a unary call is ignored', async () => {
    const body = Buffer.concat([framed('first'), flagged(7, Buffer.alloc(500))])
    expect(await caller.call(ask, body)).toMatchObject({ code: 0, messages: ['you said first'] })
  })

  test('an oversized second message in a unary call', async () => {
    const body = Buffer.concat([framed('first'), framed('x'.repeat(2000))])
    const ending = await caller.call(ask, body)
    expect(ending).toMatchObject(hostDifferences.largeSecondMessage[kind])
  })

  test('10,000 unread messages are not consumed and can be read later', async () => {
    // grpc-js reads one stream buffer ahead, and the default one holds all these messages.
    const bufferBytes = getDefaultHighWaterMark(false)
    setDefaultHighWaterMark(false, 16 * 1024)
    onTestFinished(() => setDefaultHighWaterMark(false, bufferBytes))
    const id = caller.begin(talk)
    for (let count = 0; count < 10; count++) {
      caller.client.send(data(id, Buffer.concat(Array.from({ length: 1000 }, () => framed('')))))
    }
    caller.client.send(data(id, '', true))
    await caller.client.settled()
    expect(caller.client.unread(frameTypes.windowUpdate, id)).toEqual([])
    caller.client.send(windowUpdate(0, 1_000_000), windowUpdate(id, 1_000_000))
    mayRead()
    expect((await caller.ending(id)).messages).toHaveLength(10_000)
  })
})

const calls = 80
const megabyte = 'x'.repeat(1024 * 1024)
const initialWindowSize = 4

test.each(hostKinds)('the %s host limits unread response data', async (kind) => {
  let answered = 0
  const answer = () => {
    answered++
    return megabyte
  }
  const running = await serve(kind, [unary(textMethod('Ask', 'unary'), answer)])
  const caller = await FrameCaller.connect(running.port)
  caller.client.send(settings([initialWindowSize, 0]))
  for (let count = 0; count < calls; count++) {
    const id = caller.begin('/test.Text/Ask')
    caller.client.send(data(id, framed('x'), true))
    const arrived = (type) => caller.client.unread(type, id).length > 0
    await waitFor(
      'a response or a reset',
      () => arrived(frameTypes.headers) || arrived(frameTypes.resetStream),
    )
  }
  expect(answered).toBe(Math.min(calls, hostDifferences.unreadAnswersMiB[kind]))
  caller.client.close()
  await running.close()
})
