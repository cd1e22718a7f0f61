import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { Listeners } from '../../../src/net/rpc/listeners.js'

test('queues a burst of connections while the event loop is busy', async () => {
  const kernelLimit = await readFile('/proc/sys/net/core/somaxconn', 'utf8').then(Number, () => 128)
  const count = Math.min(kernelLimit, 700)
  const listeners = new Listeners({ accept: (socket) => socket.destroy(), onError: () => {} })
  onTestFinished(() => listeners.close())
  const port = await listeners.listen('127.0.0.1', 0)
  const burst = `
    let connected = 0
    for (let i = 0; i < ${count}; i++) net.connect(${port}, '127.0.0.1', () => {
      if (++connected === ${count}) process.stdout.write(String(connected), () => process.exit())
    })`
  // Nothing is accepted until the child exits.
  const output = execFileSync(process.execPath, ['-e', burst], { timeout: 10_000 })
  expect(Number(output)).toBe(count)
})
