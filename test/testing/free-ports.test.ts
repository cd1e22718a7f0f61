import { expect, test } from 'vitest'
import { freePort } from '../../src/testing/free-ports.js'

test('a port is not given again soon, although nobody listens on it yet', async () => {
  const ports: number[] = []
  // By chance alone, about five of them would come again too soon.
  for (let count = 0; count < 3000; count++) ports.push(await freePort())
  expect(ports.filter((port, at) => ports.slice(at + 1, at + 40).includes(port))).toEqual([])
})
