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
