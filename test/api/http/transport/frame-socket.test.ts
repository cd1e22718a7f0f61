import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { FrameSocket } from '../../../../src/api/http/transport/frame-socket.js'

function open() {
  const wire = new PassThrough()
  const socket = Object.assign(wire, { setNoDelay: () => wire, setTimeout: () => wire })
  return { wire, frames: new FrameSocket(socket as never) }
}

test.each([
  [125, '817d'],
  [126, '817e007e'],
  [65_535, '817effff'],
  [65_536, '817f0000000000010000'],
])('a frame of %i bytes has the header %s, and other writes follow it', async (size, header) => {
  const { wire, frames } = open()
  frames.writeText(Buffer.alloc(100), size, () => {})
  frames.end(Buffer.from('8a00', 'hex'))
  frames.writeText(Buffer.alloc(size - 100), size, () => {})
  const sent = Buffer.concat(await wire.toArray()).toString('hex')
  expect(sent === `${header}${'00'.repeat(size)}8a00`).toBe(true)
})
