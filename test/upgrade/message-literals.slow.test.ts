import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import * as messages from '../../src/messages.js'
import type { MessageCodec } from '../../src/wire/message-codec.js'
import { releases } from './releases.js'

type Message = Record<string, unknown>

const codecs = Object.entries(messages).filter(
  ([, value]) => typeof value === 'object' && 'create' in value,
) as unknown as [string, MessageCodec<Message>][]

test.each(releases)('message literals with only the fields of $commit encode', ({ commit }) => {
  const surface = readFileSync(join(import.meta.dirname, 'surfaces', `${commit}.txt`), 'utf8')
  const lines = new Set(surface.split('\n'))
  const released = codecs.filter(([name]) => lines.has(`value messages.${name}`))
  expect(released.length).toBeGreaterThan(50)
  for (const [name, codec] of released) {
    const complete = codec.create()
    const literal = Object.fromEntries(
      Object.entries(complete).filter(([field]) => lines.has(`api messages.${name}.${field}`)),
    )
    expect(() => codec.encode(literal), name).not.toThrow()
    expect(codec.encode(literal), name).toEqual(codec.encode(complete))
  }
})
