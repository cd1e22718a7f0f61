import { quote } from '../../base/encoding/quoting.js'

/** Returns a problem if the name of a new user or role looks as if it was pasted with a space. */
export function spacedNameProblem(name: string): string | undefined {
  if (name === name.trim()) return undefined
  return `the name ${quote(name)} ${name === name.trimStart() ? 'ends' : 'begins'} with whitespace`
}
