import { quote } from '../../base/encoding/quoting.js'

const escapesAndBrackets = /\\(.)|[[\]]/gsu
/** Unicode mode gives these a meaning after a backslash, or rejects them as another language's. */
const meaningful = /[\^$\\.*+?()[\]{}|/a-z0-9]/i

/** The validator runs a pattern that Unicode mode rejects without that mode, which changes its meaning. */
export function patternProblem(pattern: string): string | undefined {
  const subject = `the pattern ${quote(pattern)}`
  const posixClass =
    /\[:\^?(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):\]/
  if (posixClass.test(pattern)) {
    return `${subject} has a POSIX class, which JavaScript lacks; list the characters, as in [A-Za-z0-9]`
  }
  if (isUnicodePattern(pattern)) return undefined
  const anchors: Partial<Record<string, string>> = { A: '^', z: '$', Z: '$' }
  // Edits hold under any quoting, whereas JSON and YAML spell a corrected pattern differently.
  const edits = new Set<string>()
  let isInClass = false
  const corrected = pattern.replace(escapesAndBrackets, (text, character?: string) => {
    if (character === undefined) {
      isInClass = text === '['
      return text
    }
    const anchor = isInClass ? undefined : anchors[character]
    if (anchor !== undefined) {
      edits.add(`replace ${text} with ${anchor}`)
      return anchor
    }
    if (meaningful.test(character) || (isInClass && character === '-')) return text
    const where = character === '-' ? ' outside brackets' : ''
    edits.add(`remove the backslash before ${quote(character)}${where}`)
    return character
  })
  const remedy = isUnicodePattern(corrected)
    ? [...edits].join(', and ')
    : 'escape each literal bracket and brace, put a literal "-" last in its class, and use only the escapes of JavaScript'
  return `${subject} is not valid in JavaScript's Unicode mode; ${remedy}`
}

function isUnicodePattern(pattern: string): boolean {
  try {
    return new RegExp(pattern, 'u').unicode
  } catch {
    return false
  }
}
