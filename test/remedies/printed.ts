import { expect } from 'vitest'
import { commandsIn } from '../docs/command-check.js'

/**
 * Reads a remedy from what metastore printed: the text from `opening` to the end of its line.
 * `opening` must be a string literal, because coverage.test.ts looks for it in the source's messages.
 */
export function remedyIn(printed: string, opening: string) {
  expect(printed).toContain(opening)
  const [steps, text] = /^(.*)(?:\n(?: *\d\. | {3}).*)*/.exec(
    printed.slice(printed.indexOf(opening)),
  )
  return {
    text,
    /** The same, with the numbered steps that follow it. */
    steps,
    /** The arguments of the first printed command that starts with `name`. `values` fill its placeholders. */
    command(name: string, values: Record<string, string> = {}): string {
      const found = commandsIn(steps).find((line) => line.startsWith(name))
      expect(found, `a command "${name}" in: ${steps}`).toBeDefined()
      return fill(found, values)
    },
    /** The first printed mention of a flag, with its placeholder or attached value, as arguments. */
    flag(name: string, values: Record<string, string> = {}): string[] {
      const [found] =
        new RegExp(`${name}(?![\\w-])(?:=[^\\s\`,;]+| [A-Z_]{2,}\\b)?`).exec(text) ?? []
      expect(found, `${name} in: ${text}`).toBeDefined()
      return fill(found, values).split(' ')
    },
    /** The first group of `pattern`, such as a path to delete. */
    part(pattern: RegExp): string {
      expect(text).toMatch(pattern)
      return pattern.exec(text)[1]
    },
  }
}

const fill = (line: string, values: Record<string, string>) =>
  line.replace(/\b[A-Z_]{2,}\b/g, (placeholder) => values[placeholder] ?? placeholder)
