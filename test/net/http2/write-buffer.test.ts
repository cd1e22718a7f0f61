import type { Socket } from 'node:net'
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { FlushScheduler, WriteBuffer } from '../../../src/net/http2/frame-writer.js'

/** The socket completes its writes later, as a TLS socket does. */
function deferringSocket() {
  const writes: { chunk: Buffer; done: () => void }[] = []
  const socket = new Writable({ write: (chunk, _encoding, done) => writes.push({ chunk, done }) })
  const buffer = new WriteBuffer(socket as Socket, new FlushScheduler(), () => {})
  const send = (text: string) => {
    buffer.append(Buffer.from(text))
    buffer.flush()
  }
  return { writes, send }
}

test('reuses its memory once a deferred write has completed', () => {
  const { writes, send } = deferringSocket()
  for (let index = 0; index < 1000; index++) {
    send('x'.repeat(100))
    writes[index].done()
  }
  expect(new Set(writes.map(({ chunk }) => chunk.buffer)).size).toBe(1)
})

test('leaves the bytes of an unfinished write alone', () => {
  const { writes, send } = deferringSocket()
  send('first')
  send('second')
  expect(writes[0].chunk.toString()).toBe('first')
  writes[0].done()
  send('third')
  expect(writes[1].chunk.toString()).toBe('second')
})
