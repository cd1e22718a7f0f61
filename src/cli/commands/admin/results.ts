import { hasCode } from '../../../base/errors/errors.js'
import { drained, printLine } from '../../output/printing.js'
import type { ParsedCommand } from '../../parsing/command-definition.js'
import type { CommandProcess } from '../../serve/serve.js'

type ErrorCodes = Parameters<typeof hasCode> extends [unknown, ...infer Codes] ? Codes : never

export function printResult(
  lines: readonly string[],
  json: object,
  { flags }: ParsedCommand<{ readonly json: boolean }>,
  { stdout }: CommandProcess,
): Promise<void> {
  for (const line of flags.json ? [JSON.stringify(json)] : lines) printLine(stdout, line)
  return drained(stdout)
}

/** Returns a rejection handler that turns these errors into undefined. */
export function ignoring(...codes: ErrorCodes): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error
  }
}
