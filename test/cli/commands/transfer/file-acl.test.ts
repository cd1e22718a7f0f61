import { expect, test } from 'vitest'
import { copyAcl, type RunTool } from '../../../../src/cli/commands/transfer/file-acl.js'

test.each([
  { has: false, canCopy: false, isKept: true },
  { has: true, canCopy: true, isKept: true },
  { has: true, canCopy: false, isKept: false },
])('reports whether an ACL is kept: %o', async ({ has, canCopy, isKept }) => {
  const withAcl = new Set(has ? ['/old'] : [])
  const run: RunTool = async (program, args) => {
    const path = args.at(-1) ?? ''
    if (program === 'ls') return `-rw-r-----${withAcl.has(path) ? '+' : ''} 1 a+b`
    if (!canCopy) return undefined
    withAcl.add(path)
    return ''
  }
  expect(await copyAcl('/old', '/new', run)).toBe(isKept)
  expect(withAcl.has('/new')).toBe(has && isKept)
})
