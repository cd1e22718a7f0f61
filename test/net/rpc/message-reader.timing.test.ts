import { expect, test } from 'vitest'
import { MessageReader } from '../../../src/net/rpc/http2-call.js'
import { framed } from '../../support/test-service.js'

test('a 1 MB message can arrive one byte at a time', () => {
  const reader = new MessageReader(2_000_000, undefined)
  const body = framed('x'.repeat(1_000_000))
  const began = performance.now()
  for (let at = 0; at < body.length; at++) {
    reader.push(body, at, at + 1)
    reader.releaseChunk()
  }
  expect(reader.next()?.length).toBe(1_000_000)
  expect(performance.now() - began).toBeLessThan(5000)
})
