import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { projectRoot } from '../tidy/source-tree.js'

test.each(['metastore-server', 'metastore-server/client', 'metastore-server/jest'])(
  "%s loads without TextEncoder and TextDecoder, as in Jest's jsdom environment",
  (entry) => {
    const program = `
      delete globalThis.TextEncoder
      delete globalThis.TextDecoder
      Object.keys(require('${entry}')).length > 0`
    const options = { cwd: projectRoot, encoding: 'utf8' } as const
    expect(execFileSync(process.execPath, ['--print', program], options)).toBe('true\n')
  },
)

test("a server starts and signals work with Jest 29's URL and AbortSignal", () => {
  const program = `
    delete URL.canParse
    delete URL.parse
    delete AbortSignal.any
    delete AbortSignal.prototype.throwIfAborted
    const { Metastore } = require('metastore-server')
    const controller = new AbortController()
    const signal = AbortSignal.any([new AbortController().signal, controller.signal])
    signal.throwIfAborted()
    controller.abort('stopped')
    try {
      AbortSignal.any([signal]).throwIfAborted()
    } catch (reason) {
      console.log(reason)
    }
    Metastore.create().then(async (server) => {
      console.log(await server.client.campaign('leader', 'me', async () => 'led'))
      await server.close()
    })`
  const options = { cwd: projectRoot, encoding: 'utf8' } as const
  expect(execFileSync(process.execPath, ['--eval', program], options)).toBe('stopped\nled\n')
})
