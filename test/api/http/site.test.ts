import { expect, test } from 'vitest'
import { Site, type SiteOptions } from '../../../src/api/http/site.js'
import type { Exchange } from '../../../src/api/http/transport/exchange.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'

test('an error after the response has started is logged and aborts only that exchange', async () => {
  const lines: Line[] = []
  const options = {
    access: { origins: new Set(), hosts: new Set(['*']), ownNames: new Set() },
    member: { serveStatus: async () => false },
    logger: recordingLogger(lines),
  } as unknown as SiteOptions
  let aborted = 0
  const exchange = {
    method: 'GET',
    target: '/nowhere',
    peer: { isSecure: false },
    header: () => undefined,
    respondText: () => {
      throw new Error('broken')
    },
    respondJson: () => {
      throw new Error('headers are sent')
    },
    abort: () => aborted++,
  } as unknown as Exchange
  await new Site(options, { add: () => undefined, methods: () => [] }).serve(exchange)
  expect(aborted).toBe(1)
  expect(lines).toMatchObject([{ level: 'error', fields: { error: new Error('broken') } }])
})
