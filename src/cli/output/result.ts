import type { ParsedCommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'
import { drained, printLine } from './printing.js'

/** Prints `lines`, or with `--json` one line of JSON. */
export function printResult(
  lines: readonly string[],
  json: object,
  { flags }: ParsedCommand<{ readonly json: boolean }>,
  { stdout }: CommandProcess,
): Promise<void> {
  for (const line of flags.json ? [JSON.stringify(json)] : lines) printLine(stdout, line)
  return drained(stdout)
}
