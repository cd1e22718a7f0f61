import { parseSync } from 'rolldown/utils'
import { expect, test } from 'vitest'
import { readSources, type SourceFile, type SyntaxNode, visit } from './source-tree.js'

/** Values that programs compare and clone, which does not work with `#private` members. */
const valueClasses = ['src/wire/event.ts', 'src/wire/key-value.ts']

const sources = [...readSources('src'), ...readSources('scripts')]

test('no object or array literal is spread', () => {
  const sample = 'f({ ...{ a }, ...b })\nf(...[a])\nf([...[a].sort()])\nf(<p {...{ a }} />)'
  expect(find({ path: 'a.tsx', text: sample }, isLiteralSpread)).toEqual([
    'a.tsx:1',
    'a.tsx:2',
    'a.tsx:4',
  ])

  const files = [...sources, ...readSources('test')].filter(({ text }) => /\.\.\.[{[]/.test(text))
  expect(files.flatMap((file) => find(file, isLiteralSpread))).toEqual([])
})

test('private members use `#`, not the `private` modifier', () => {
  const sample =
    'class A {\nprivate a\nprivate constructor() {}\n#b }\nclass B { constructor(private c) {} }'
  expect(find({ path: 'a.ts', text: sample }, hasPrivateModifier)).toEqual(['a.ts:2', 'a.ts:5'])

  const files = sources.filter(
    ({ path, text }) => text.includes('private ') && !valueClasses.includes(path),
  )
  expect(files.flatMap((file) => find(file, hasPrivateModifier))).toEqual([])
})

function isLiteralSpread({ type, argument }: SyntaxNode): boolean {
  if (type !== 'SpreadElement' && type !== 'JSXSpreadAttribute') return false
  return ['ObjectExpression', 'ArrayExpression'].includes((argument as SyntaxNode).type)
}

/** Constructors are exempt, because they have no `#` form. */
function hasPrivateModifier({ accessibility, kind }: SyntaxNode): boolean {
  return accessibility === 'private' && kind !== 'constructor'
}

/** Returns `path:line` for each matching node. */
function find(
  { path, text }: Pick<SourceFile, 'path' | 'text'>,
  matches: (node: SyntaxNode) => boolean,
): string[] {
  const found: string[] = []
  visit(parseSync(path, text).program, (node) => {
    if (matches(node))
      found.push(`${path}:${text.slice(0, node.start as number).split('\n').length}`)
  })
  return found
}
