import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'

test('a recently returned port is not reused, even if it is still unbound', async () => {
  const ports: number[] = []
  // Random selection would produce about five duplicates.
  for (let count = 0; count < 500; count++) ports.push(await freePort())
  expect(new Set(ports).size).toBe(ports.length)
})
