// There is no .env standard. The shell's rules come first, and among the spellings that it reads
// correctly, each value gets the one that most other readers also do.

import { caseWarnings, hasDeliberateCase, variablesOf } from '../keys/index.js'
import { checkedText, type EnvReader, type WriterInput } from './writer.js'

/** Shells evaluate these when they are assigned or displayed, which can run `$(...)` in a value. */
const evaluated =
  /^(?:BASHPID|HISTCMD|LINENO|MAILCHECK|OPTIND|S?RANDOM|SECONDS|PS[0-4]|PROMPT_COMMAND)$/
const readOnlyInBash = /^(?:E?UID|PPID|SHELLOPTS|BASHOPTS|BASH_VERSINFO)$/

export function writeEnv(input: WriterInput): string {
  const { variables, problems } = variablesOf(input.values, input)
  for (const { keys, reason } of problems) input.reject(reason, ...keys)
  for (const { keys, reason } of caseWarnings([...input.values.keys()], input.names)) {
    if (input.suggestsNames) input.warn(reason, ...keys)
  }
  const lines: string[] = []
  for (const { key, name, text } of variables) {
    const value = checkedText(input, key, text)
    if (/^\d|\W/.test(name)) {
      input.reject(
        'a shell cannot set a name that starts with a digit or has characters other than ASCII letters, digits and "_"; use nested-json, or see "metastore help run"',
        key,
      )
    }
    if (value.includes('\0')) input.reject('a variable cannot hold a NUL character', key)
    if (evaluated.test(name) && !/^\d*$/.test(value)) {
      input.reject('a shell would evaluate this variable as code', key)
    }
    if (readOnlyInBash.test(name)) input.warn('bash does not allow setting this variable', key)
    const word = quoted(value)
    const misreading = misreadingOf(value, word, input.reader)
    if (misreading !== undefined) input.reject(misreading, key)
    lines.push(`${name}=${word}\n`)
    if (input.names === undefined && key !== name && /^\w+$/.test(key) && hasDeliberateCase(key)) {
      lines.push(`${key}=${word}\n`)
    }
  }
  return lines.join('')
}

/** Node stops at an escaped quote, and takes the value's other lines for variables. */
function misreadingOf(value: string, word: string, reader: EnvReader): string | undefined {
  if (reader === 'sh') return undefined
  const isEscaped = word.startsWith('"') && word.length > value.length + 2
  if (isEscaped && value.includes('`')) {
    return 'Docker Compose and Node would misread the value; if a shell reads the file, export it with --reader sh'
  }
  if (reader === 'compose' || !(isEscaped || value.includes('\r'))) return undefined
  return 'Node would misread the value; if Node does not read the file, export it with --reader sh or --reader compose'
}

function quoted(value: string): string {
  if (/^[\w@%+=:,./-]+$/.test(value)) return value
  let backslashes = 0
  while (value[value.length - 1 - backslashes] === '\\') backslashes++
  // Compose reads \' as an escape, even where the quote closes the value.
  if (!value.includes("'") && backslashes % 2 === 0) return `'${value}'`
  // Node does not unescape \\, so a backslash stays single where no reader takes it for an escape.
  return `"${value.replace(/["$`]|\\(?![A-Zdeg-mo-qsuw-z1-9 ./])/g, '\\$&')}"`
}
