import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { projectRoot } from './source-tree.js'

// The build strips `@internal` declarations, so a public one that imports a private module can name a type that is gone.
test('the published declarations compile without skipLibCheck', () => {
  const args = [
    'node_modules/typescript/bin/tsc',
    ...'--ignoreConfig --noEmit --strict --pretty false'.split(' '),
    ...'--module nodenext --target esnext --lib esnext,dom --types node'.split(' '),
    ...['index', 'client'].map((entry) => `dist/${entry}.d.mts`),
  ]
  const options = { cwd: projectRoot, encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options)
  expect({ status, errors: stdout + stderr }).toEqual({ status: 0, errors: '' })
})
