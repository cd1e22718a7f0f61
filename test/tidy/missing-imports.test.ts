import { expect, test } from 'vitest'
import { missingImports } from './missing-imports.js'
import { parseSource } from './source-tree.js'

const known = [
  parseSource(
    'a.ts',
    'export const one = 1; export type Kind = 1; const hidden = 2; export default 3',
  ),
  parseSource('index.ts', "export * from './a.js'; export { one as first } from './a.js'"),
]
const missingIn = (text: string) => missingImports([parseSource('user.ts', text)], known)

test.each([
  "import three, { one, type Kind } from './a.js'",
  "import { one, first } from './index.js'",
  "import * as all from './a.js'",
  "import manifest from './package.json'",
  "import { test } from 'vitest'",
])('accepts %s', (text) => expect(missingIn(text)).toEqual([]))

test.each([
  "import { hidden } from './a.js'",
  "import type { Gone } from './index.js'",
  "export { first } from './a.js'",
  "import { one } from './moved.js'",
])('reports %s', (text) => expect(missingIn(text)).toHaveLength(1))
