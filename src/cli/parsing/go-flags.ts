import type { Command } from 'commander'
import { obsoleteFlagNames } from '../../member/configuration/index.js'

/**
 * Rewrites the forms that Go's flag package accepts, such as `-data-dir=x`, for commander. Values
 * are left alone, even if they look like flags.
 */
export function fromGoSyntax(words: readonly string[], root: Command): string[] {
  const options = new Map(root.options.map((option) => [option.name(), option]))
  const isServer = words[0]?.startsWith('-') === true
  const rewritten: string[] = []
  let isValue = false
  for (const [index, word] of words.entries()) {
    if (word === '--' && !isValue) return [...rewritten, ...words.slice(index)]
    const [, name = '', value]: readonly (string | undefined)[] =
      (isValue ? null : /^--?([^-=][^=]*)(=.*)?$/s.exec(word)) ?? []
    const option = options.get(name === 'h' ? 'help' : name)
    const isObsolete = obsoleteFlagNames.includes(name)
    isValue = option?.required === true && value === undefined
    if (option === undefined || word === '-h' || (isObsolete && !isServer)) rewritten.push(word)
    // Keeps `--config FILE` from swallowing the file and starting with defaults.
    else if (isObsolete) rewritten.push(`${option.long}${value ?? '=true'}`)
    else if (option.isBoolean() && /^=(1|t|true)$/i.test(value ?? ''))
      rewritten.push(`${option.long}`)
    else rewritten.push(`${option.long}${value ?? ''}`)
  }
  return rewritten
}
