import { parseSync } from 'rolldown/utils'
import { type SourceFile, type SyntaxNode, visit } from './source-tree.js'

/** The variables and properties that hold an error's text, by convention. */
const textNames = /^(message|details|reason|cancelReason|errorMessage|warning)$/
const searches =
  /^(includes|startsWith|endsWith|(lastI|i)ndexOf|match(All)?|search|split|replace(All)?)$/
/** Two words, or a word beside a space. A separator or an enum's value has neither. */
const prose = /[a-z]{2} | [a-z]{2}/i

/**
 * Returns the lines that compare an error's text with prose, or search it for prose. The prose may be a
 * literal, or a variable of the same file. Types are not known, so a text goes unseen under another name.
 */
export function textMatches({ path, text }: Pick<SourceFile, 'path' | 'text'>): number[] {
  const { program } = parseSync(path, text)
  const variables = new Map<unknown, SyntaxNode>()
  const candidates: SyntaxNode[] = []
  visit(program, (node) => {
    if (node.type === 'VariableDeclarator')
      variables.set((node.id as SyntaxNode).name, node.init as SyntaxNode)
    else if (operandsOf(node).length > 0) candidates.push(node)
  })
  const resolved = (node) => (node?.type === 'Identifier' && variables.get(node.name)) || node
  const isMatch = (subject, pattern) =>
    (isErrorText(subject) || isErrorText(resolved(subject))) && isProse(resolved(pattern))

  return candidates
    .filter((node) => operandsOf(node).some(({ subject, pattern }) => isMatch(subject, pattern)))
    .map(({ start }) => text.slice(0, start as number).split('\n').length)
}

function operandsOf(node) {
  const { type, operator, left, right, callee } = node
  if (type === 'BinaryExpression' && /^[!=]==?$/.test(operator)) {
    return [
      { subject: left, pattern: right },
      { subject: right, pattern: left },
    ]
  }
  if (type === 'SwitchStatement')
    return node.cases.map(({ test }) => ({ subject: node.discriminant, pattern: test }))
  if (type !== 'CallExpression' || callee.type !== 'MemberExpression') return []
  const { object, property } = callee
  const [argument] = node.arguments
  if (/^(test|exec)$/.test(property.name)) return [{ subject: argument, pattern: object }]
  return searches.test(property.name) ? [{ subject: object, pattern: argument }] : []
}

function isErrorText(node): boolean {
  switch (node?.type) {
    case 'Identifier':
      return textNames.test(node.name)
    case 'MemberExpression':
      return !node.computed && isErrorText(node.property)
    case 'ChainExpression':
    case 'TSNonNullExpression':
      return isErrorText(node.expression)
    case 'CallExpression': {
      const { name, object } = node.callee
      if (name === 'String') return /^(error|thrown|cause)$/.test(node.arguments[0]?.name)
      // Also `message.toLowerCase()`.
      return name === 'messageOf' || isErrorText(object)
    }
    default:
      return false
  }
}

function isProse(node): boolean {
  if (node?.type === 'TemplateLiteral')
    return node.quasis.some(({ value }) => prose.test(value.raw))
  return node?.type === 'Literal' && prose.test(node.raw)
}
