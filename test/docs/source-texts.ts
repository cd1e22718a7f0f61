import { parseSync } from 'rolldown/utils'
import { listFiles, visit } from '../tidy/source-tree.js'
import { read } from './pages.js'

/** Stands for a part of a text that is computed at run time. */
export const computed = '…'

/** The comments of a source file, and its literals, joined where `+` concatenates them. */
export function textsOf(path: string, source: string) {
  const { program, comments } = parseSync(path, source)
  const literals: string[] = []
  visit(program, (node, parent) => {
    const text = isConcatenation(parent) ? computed : textOf(node)
    if (text !== computed) literals.push(text)
  })
  return { path, literals, comments: comments.map(({ value }) => value) }
}

const isConcatenation = (node) => node.type === 'BinaryExpression' && node.operator === '+'

function textOf(node): string {
  if (isConcatenation(node)) return textOf(node.left) + textOf(node.right)
  if (node.type === 'TemplateLiteral') {
    return node.quasis.map(({ value }) => value.cooked ?? value.raw).join(computed)
  }
  if (node.type === 'JSXElement') {
    const text = node.children.map((child) => child.value ?? computed).join('')
    const quote = node.openingElement.name.name === 'code' ? '`' : ''
    return quote + text.replace(/\s+/g, ' ').trim() + quote
  }
  return node.type === 'Literal' && typeof node.value === 'string' ? node.value : computed
}

export const sourceTexts = listFiles('src', (name) => /\.tsx?$/.test(name))
  .filter((path) => !path.includes('/generated/'))
  .map((path) => textsOf(path, read(path)))
