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

test('no declaration packs values into a tuple only to unpack them', () => {
  const sample = [
    'const [a, b] = [x, y]',
    'for (let [c, d] = [0, 0]; ; ) {}',
    'const [e, f] = [x, y] as const',
    'const [g, h] = [x, y].map(read)',
    'const [first] = [...xs, y]',
    'const pair = [x, y]',
    ';[x, y] = [y, x]',
  ].join('\n')
  expect(find({ path: 'a.ts', text: sample }, isPackedDeclaration)).toEqual([
    'a.ts:1',
    'a.ts:2',
    'a.ts:3',
  ])

  const files = sources.filter(({ text }) => /\](: .*)? = \[/.test(text))
  expect(files.flatMap((file) => find(file, isPackedDeclaration))).toEqual([])
})

function isPackedDeclaration({ type, id, init }: SyntaxNode): boolean {
  if (type !== 'VariableDeclarator' || id.type !== 'ArrayPattern') return false
  const value = init?.type === 'TSAsExpression' ? init.expression : init
  return (
    value?.type === 'ArrayExpression' &&
    value.elements.every((element) => element?.type !== 'SpreadElement')
  )
}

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
