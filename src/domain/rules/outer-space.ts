import { quote } from '../../base/encoding/quoting.js'

/** Returns a problem if a prefix, or the name of a user or role, looks as if it was pasted with a space. */
export function spaceProblem(kind: 'name' | 'prefix', text: string): string | undefined {
  if (text === text.trim()) return undefined
  const side = text === text.trimStart() ? 'ends' : 'begins'
  return `the ${kind} ${quote(text)} ${side} with whitespace`
}
