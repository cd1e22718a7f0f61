import { expect, test } from 'vitest'
import { freePort } from '../../src/testing/free-ports.js'

test('a port is not given again soon, although nobody listens on it yet', async () => {
  const ports: number[] = []
  // By chance alone, about five of them would come twice.
  for (let count = 0; count < 500; count++) ports.push(await freePort())
  expect(new Set(ports).size).toBe(ports.length)
})
