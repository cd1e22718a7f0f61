import { afterEach, describe, expect, test } from 'vitest'
import { unary } from '../../../src/net/rpc/method.js'
import { hostKinds } from '../../support/hosts.js'
import { type Running, serve, textMethod } from '../../support/test-service.js'

describe.each(hostKinds)('the %s host', (kind) => {
  let running: Running

  afterEach(() => running.close())

  async function detailsOf(path: string, request: string): Promise<unknown> {
    const echo = (text: string): string => {
      throw new Error(`5 ${text.repeat(500_000)} does not exist`)
    }
    running = await serve(kind, [unary(textMethod('Ask', 'unary'), echo)])
    return running.client.unary(path, request).catch((error) => error.details)
  }

  test('truncates a status message that quotes 1 MB of input', async () => {
    const details = await detailsOf('/test.Text/Ask', 'é')
    expect(details).toMatch(/^5 é{381}\.{3}é{120} does not exist$/)
  })

  test('quotes only 200 bytes of an unknown method name', async () => {
    const details = await detailsOf(`/test.Text/${'x'.repeat(5000)}`, '')
    expect(details).toBe(`unknown method ${'x'.repeat(200)}... for service test.Text`)
  })
})
