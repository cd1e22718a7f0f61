import { expect, test } from 'vitest'
import { listContents } from '../../../../src/archive/target/encryption/layout.js'
import { readerOf } from '../../../sim/world/bucket.js'

test.each(['continuous/recovery', 'continuous/current'])('a key change covers %s', async (name) => {
  const listed = []
  for await (const names of listContents(readerOf(new Map([[name, Buffer.alloc(1)]])), {}))
    listed.push(...names)
  expect(listed).toEqual([name])
})
