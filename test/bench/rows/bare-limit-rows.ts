import { once } from 'node:events'
import { fdatasyncSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { Delays } from '../delays/delays.js'
import { type Measurement, repeated, type Step } from '../measurement.js'
import { fileBytes, preallocatedFile, writeBytes } from './bare-disk-row.js'

const time = { warmUpSeconds: 0.1, measureSeconds: 0.5 }
const piece = Buffer.alloc(writeBytes, 'w')
const echoServer = `
  const server = require('node:net').createServer({ noDelay: true }, (socket) => {
    socket.on('data', (bytes) => socket.write(bytes)).on('error', () => {})
  })
  server.listen(0, '127.0.0.1', () => console.log(server.address().port + ' is listening'))
`

/** A single client's put cannot be faster than the sum of these. Neither uses the server. */
export const bareLimitSteps: readonly Step<unknown>[] = [
  {
    rows: [{ name: `bare synced write of ${writeBytes} bytes`, unit: 'µs' }],
    measure: async () => [await syncedWrite()],
  },
  {
    rows: [{ name: `bare socket echo of ${writeBytes} bytes`, unit: 'µs' }],
    measure: async () => [await socketEcho()],
  },
]

/** Blocks, so that the result includes no hand-off to another thread. */
export async function syncedWrite(parent?: string): Promise<Measurement> {
  await using folder = await temporaryFolder('bench', parent)
  await using file = await preallocatedFile(folder.path)
  let position = 0
  return await medianMicroseconds(async () => {
    writeSync(file.fd, piece, 0, writeBytes, position)
    fdatasyncSync(file.fd)
    position = (position + writeBytes) % (fileBytes - writeBytes)
  })
}

/** A round trip to another Node process over loopback TCP. */
export async function socketEcho(delays?: Delays): Promise<Measurement> {
  await using server = await StartedProcess.start({
    command: process.execPath,
    args: ['--eval', echoServer],
    readyText: 'is listening',
  })
  const serverPort = Number(/(\d+) is listening/.exec(server.output)?.[1])
  const port = delays === undefined ? serverPort : await freePort()
  await delays?.link(port, serverPort)
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  try {
    return await medianMicroseconds(async () => {
      socket.write(piece)
      for (let left = writeBytes; left > 0;) left -= (await once(socket, 'data'))[0].length
    })
  } finally {
    socket.destroy()
  }
}

async function medianMicroseconds(work: () => Promise<void>): Promise<Measurement> {
  const measurement = await repeated(work, time)
  return { ...measurement, figure: measurement.figure * 1000 }
}
