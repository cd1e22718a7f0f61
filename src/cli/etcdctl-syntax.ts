import { clientFlags } from './command-definition.js'

/** etcdctl's flags for the output format, which `--json` replaces. */
export const outputFlags: readonly string[] = ['-w', '--write-out']

/**
 * Rewrites the forms of etcdctl's connection flags for commander. They can precede the command, so
 * they are moved behind it, and a boolean flag takes its value only after `=`.
 */
export function fromEtcdctlSyntax(words: readonly string[]): string[] {
  const end = words.includes('--') ? words.indexOf('--') : words.length
  const explicit = words.map((word, index) =>
    index < end && clientFlagOf(word)?.optional ? `${word}=true` : word,
  )
  let start = 0
  for (let word = explicit[0]; word !== undefined; word = explicit[start]) {
    const [name = ''] = word.split('=', 1)
    const isKnown = clientFlagOf(name) !== undefined || outputFlags.includes(name)
    if (word === '--json') start += 1
    else if (isKnown) start += word.includes('=') ? 1 : 2
    else break
  }
  const [command, ...rest] = explicit.slice(start)
  if (command === undefined || command.startsWith('-')) return explicit
  return [command, ...explicit.slice(0, start), ...rest]
}

function clientFlagOf(word: string) {
  return clientFlags.find(({ long }) => long === word)
}
