// Node replaces the bytes of arguments and variables that are not UTF-8 with U+FFFD, and cannot pass
// such bytes to a child process. These checks reject that text. They never quote it, as it may be secret.

import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { quote } from '../base/encoding/quoting.js'
import { configurationError } from '../base/errors/errors.js'

type Variables = Readonly<Record<string, string | undefined>>

/** Returns the NUL-terminated strings that this process was started with, or none if they are unknown. */
type ReadOriginal = (file: 'cmdline' | 'environ') => readonly Buffer[]

const argumentRemedies: Readonly<Record<string, string>> = {
  put: 'pass a value on standard input, and use etcdctl for such a key',
  'topic append': 'pass the records on standard input',
  run: "put the program's command line in a shell script, and run that",
}

/** @throws MetastoreError `configuration-invalid` */
export function rejectAlteredArguments(
  command: string,
  words: readonly string[],
  read: ReadOriginal = readOriginal,
): void {
  const index = words.findIndex((word) => isAltered(word, () => read('cmdline')))
  if (index < 0) return
  const remedy = argumentRemedies[command] ?? 'rename such a file, and use etcdctl for such a key'
  throw configurationError(
    `${command}: argument ${index + 1} is not valid UTF-8, and would be altered; ${remedy}`,
  )
}

/** Returns the names of the variables whose name or value has been altered. */
export function alteredVariables(env: Variables, read: ReadOriginal = readOriginal): string[] {
  // `Object.keys` omits an altered name, and its value is undefined.
  return Object.getOwnPropertyNames(env).filter((name) =>
    isAltered(`${name}=${env[name]}`, () => read('environ')),
  )
}

/** @throws MetastoreError `configuration-invalid` if there are any names */
export function rejectAlteredVariables(names: readonly string[]): void {
  if (names.length === 0) return
  throw configurationError(
    `cannot pass on inherited variables that are not valid UTF-8: ${names.map(quote).join(', ')}; convert them, or leave them out with \`env -u NAME\``,
  )
}

/** A U+FFFD counts as genuine only if the original bytes show that. */
function isAltered(text: string, originals: () => readonly Buffer[]): boolean {
  // Windows passes UTF-16, not bytes.
  if (!text.includes('\ufffd') || process.platform === 'win32') return false
  const sources = originals().filter((bytes) => bytes.toString() === text)
  return sources.length === 0 || !sources.every((bytes) => isUtf8(bytes))
}

function readOriginal(file: 'cmdline' | 'environ'): Buffer[] {
  try {
    const strings = readFileSync(`/proc/self/${file}`, 'latin1').split('\0')
    return strings.map((each) => Buffer.from(each, 'latin1'))
  } catch {
    return []
  }
}
