import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { printDiff } from '../../../src/cli/output/diff-printing.js'

test('a long diff takes few writes, and waits for a slow reader', async () => {
  const writes: string[] = []
  let mostBuffered = 0
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      if (chunk.length > 0) writes.push(`${chunk}`)
      mostBuffered = Math.max(mostBuffered, stdout.writableLength)
      setImmediate(done)
    },
  })
  const keys = Array.from({ length: 20_000 }, (_, at) => `k${at}`)
  const changes = keys.map((key) => ({ key, before: undefined, after: 'v' }))
  await printDiff(changes, { stdout, env: {} })
  expect(writes.join('')).toBe(keys.map((key) => `+ ${key} = "v"\n`).join(''))
  expect(writes).toHaveLength(5)
  expect(mostBuffered).toBeLessThan(70_000)
})
