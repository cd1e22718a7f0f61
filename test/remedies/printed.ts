// Finds a declared remedy in what metastore printed, whatever its wording.

import { expect } from 'vitest'
import { remedies } from '../../src/domain/remedies/advise.js'
import { anyRecoverCommand } from '../../src/domain/remedies/recovery-steps.js'

export type Remedy = ReturnType<typeof remedyIn>

/**
 * Asserts that the remedy was printed, and returns its printed commands and values.
 * `id` must be a string literal, because coverage.slow.test.ts looks for it.
 */
export function remedyIn(printed: string, id: keyof typeof remedies) {
  const found = findRemedy(printed, remedies[id])
  expect(found, `the remedy ${id} in: ${printed}`).toBeDefined()
  const pick = (name: string, placeholders: Record<string, string>) => {
    const line = found.commands
      .map((command) => command.replace(/^metastore /, ''))
      .find((command) => `${command} `.startsWith(`${name} `))
    expect(line, `${name} among: ${found.commands}`).toBeDefined()
    return line.replace(/\b[A-Z_]{2,}\b/g, (word) => placeholders[word] ?? word)
  }
  return {
    ...found,
    /** The arguments of the first command that starts with `name`, with its placeholders filled. */
    command: (name: string, placeholders = {}) => pick(name, placeholders),
    /** A flag and any value, as arguments. */
    flag: (name: string, placeholders = {}) => pick(name, placeholders).split(' '),
  }
}

/** Renders the remedy with markers in place of its commands and values, and matches the result. */
export function findRemedy(printed: string, { commands, text }) {
  const markers = new Proxy({}, { get: (_, name) => `«value:${String(name)}»` })
  const declared: string[] = commands?.(markers) ?? []
  const marked = declared.map((command, at) => `«command:${at}»${command}«end»`)
  const groups: string[][] = []
  // A hint in the log has no backticks, capital or full stop, and has the member's own command.
  const template = text(marked, markers)
    .replaceAll('`', '')
    .replace(/\.$/, '')
    .replaceAll(anyRecoverCommand, 'metastore recover «any»')
    .replace(/(metastore accept \S+) --config-file FILE/g, '$1 «any»')
  const source = template
    .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
    .replace(/\n */g, '\\n *')
    .replace(/«(\w+)(?::(\w+))?»/g, (_, kind: string, name: string) => {
      if (name !== undefined) groups.push([kind, name])
      return { command: '(', end: ')', value: '(.*?)', any: '.+?' }[kind]
    })
  const end = /«(value:\w+|any)»(«end»)?$/.test(template) ? '\\.?$' : '(?![\\w-])'
  const match = new RegExp(`(?<![\\w-])${source}${end}`, 'im').exec(printed.replaceAll('`', ''))
  if (match === null) return undefined
  const captured = (wanted: string) =>
    groups.flatMap(([kind, name], at) => (kind === wanted ? [[name, match[at + 1]]] : []))
  const printedCommands = Object.fromEntries(captured('command'))
  return {
    text: match[0],
    /** In the order of their declaration. */
    commands: declared.map((_, at): string => printedCommands[at]),
    values: Object.fromEntries(captured('value')) as Record<string, string>,
  }
}

/** The text and commands of a remedy, with `value` for each of its values. */
export function render({ commands, text }, value: string): { text: string; commands: string[] } {
  const values = new Proxy({}, { get: () => value })
  const lines = commands?.(values) ?? []
  return { text: text(lines, values), commands: lines }
}
