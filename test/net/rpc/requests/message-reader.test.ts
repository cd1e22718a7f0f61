import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MessageReader } from '../../../../src/net/rpc/requests/message-reader.js'
import { framed } from '../../../support/test-service.js'

describe('MessageReader', () => {
  test('reallocates only a few times for a 1 MB message that arrives one byte at a time', () => {
    const reader = new MessageReader(2_000_000, undefined)
    const body = framed('x'.repeat(1_000_000))
    const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
    onTestFinished(() => allocate.mockRestore())
    for (let at = 0; at < body.length; at++) {
      reader.push(body, at, at + 1)
      reader.releaseChunk()
    }
    expect(reader.next()?.length).toBe(1_000_000)
    expect(allocate.mock.calls.length).toBeGreaterThan(0)
    expect(allocate.mock.calls.length).toBeLessThan(Math.log2(body.length))
  })

  /** Sends a message in full HTTP/2 frames. Returns each new buffer's size, and the bytes sent by then. */
  function buffersFor(valueBytes: number, isWaiting: boolean) {
    const reader = new MessageReader(2 ** 24, undefined)
    reader.isWaiting = isWaiting
    const body = framed('x'.repeat(valueBytes))
    const buffers: { bytes: number; sentBytes: number }[] = []
    const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
    for (let at = 0; at < body.length; at += 16_384) {
      const sentBytes = Math.min(body.length, at + 16_384)
      reader.push(body, at, sentBytes)
      reader.releaseChunk()
      for (const [bytes] of allocate.mock.calls) buffers.push({ bytes, sentBytes })
      allocate.mockClear()
    }
    allocate.mockRestore()
    expect(reader.next()?.equals(body.subarray(5))).toBe(true)
    return buffers
  }

  test.each([32_768, 300_000, 1_000_000, 10_000_000])(
    'allocates little more than an admitted message of %i bytes',
    (valueBytes) => {
      const total = buffersFor(valueBytes, false).reduce((sum, { bytes }) => sum + bytes, 0)
      expect(total).toBeLessThan(1.07 * valueBytes)
    },
  )

  test.each([
    { isWaiting: false, factor: 16 },
    { isWaiting: true, factor: 2 },
  ])('holds at most $factor times what was sent if isWaiting is $isWaiting', (each) => {
    for (const { bytes, sentBytes } of buffersFor(10_000_000, each.isWaiting)) {
      expect(bytes).toBeLessThanOrEqual(each.factor * sentBytes)
    }
  })

  test('holds only the narrow window of a message that waits', () => {
    expect(buffersFor(1_000_000, true)[0]).toEqual({ bytes: 16_384, sentBytes: 16_384 })
  })

  test('does not keep a chunk after releaseChunk', () => {
    const reader = new MessageReader(100, undefined)
    const chunk = Buffer.concat([framed('whole'), framed('in part').subarray(0, 7)])
    reader.push(chunk, 0, chunk.length)
    expect(reader.next()?.toString()).toBe('whole')
    expect(reader.next()).toBeUndefined()
    reader.releaseChunk()
    chunk.fill(0xff)
    reader.push(framed('in part'), 7, 12)
    expect(reader.next()?.toString()).toBe('in part')
    expect(reader.bufferedBytes).toBe(0)
  })

  test('reads the same messages regardless of chunking and read timing', async () => {
    const steps = fc.array(fc.record({ bytes: fc.integer({ min: 1, max: 90 }), asks: fc.nat(3) }), {
      minLength: 1,
    })
    await fc.assert(
      fc.property(fc.array(fc.string({ maxLength: 60 })), steps, (texts, plan) => {
        const body = Buffer.concat(texts.map(framed))
        const reader = new MessageReader(1000, undefined)
        const seen: Buffer[] = []
        const ask = () => {
          const foreseen = reader.hasMessage
          const message = reader.next()
          expect(message !== undefined).toBe(foreseen)
          if (message !== undefined) seen.push(message)
          return message !== undefined
        }
        for (let at = 0, step = 0; at < body.length; step++) {
          const { bytes, asks } = plan[step % plan.length] ?? { bytes: 1, asks: 1 }
          reader.push(body, at, Math.min(body.length, at + bytes))
          at += bytes
          for (let count = 0; count < asks; count++) ask()
          reader.releaseChunk()
        }
        while (ask());
        expect(seen.map(String)).toEqual(texts)
        expect(reader.bufferedBytes).toBe(0)
      }),
    )
  })

  test('does not preallocate the declared message length', () => {
    const readers = Array.from({ length: 2000 }, () => new MessageReader(0xffff_ffff, undefined))
    const before = process.memoryUsage().arrayBuffers
    for (const reader of readers) {
      reader.push(Buffer.from('00ffffffff78', 'hex'), 0, 6)
      expect(reader.next()).toBeUndefined()
      reader.releaseChunk()
    }
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8_000_000)
  })
})
