const lineWidth = 100

export const generatedNotice = '// Generated from proto/ by `npm run generate`. Do not edit.'

/** Indents non-empty lines by one level. */
export function indented(lines: readonly string[]): string[] {
  return lines.map((line) => (line === '' ? '' : `  ${line}`))
}

/**
 * Formats a comma-separated list as the formatter would: on one line if it fits, otherwise one part
 * per line.
 */
export function fitted(
  before: string,
  parts: readonly string[],
  after: string,
  padding: '' | ' ' = '',
): string[] {
  const line = `${before}${padding}${parts.join(', ')}${padding}${after}`
  if (line.length <= lineWidth) return [line]
  return [before, ...parts.map((part) => `  ${part},`), after]
}

/** Generates a sorted named import, or nothing if `names` is empty. */
export function importLines(names: readonly string[], from: string, keyword = 'import'): string[] {
  if (names.length === 0) return []
  const sorted = [...names].sort((left, right) => compareNames(bare(left), bare(right)))
  return fitted(`${keyword} {`, sorted, `} from '${from}'`, ' ')
}

/** Matches the formatter's sort order: `A` before `a` before `B`. */
function compareNames(left: string, right: string): number {
  const length = Math.min(left.length, right.length)
  for (let index = 0; index < length; index++) {
    const order = letterOrder(left.charAt(index)) - letterOrder(right.charAt(index))
    if (order !== 0) return order
  }
  return left.length - right.length
}

function letterOrder(letter: string): number {
  const lower = letter.toLowerCase()
  return lower.charCodeAt(0) * 2 + (letter === lower ? 1 : 0)
}

function bare(name: string): string {
  return name.replace(/^type /, '')
}

/** Declares a union, wrapped as the formatter would. */
export function unionType(name: string, members: readonly string[]): string {
  const start = `export type ${name} =`
  const line = `${start} ${members.join(' | ')}`
  return line.length <= lineWidth ? line : [start, ...members].join('\n  | ')
}
