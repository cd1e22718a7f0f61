import type { ParsedCommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'
import { drained, printLine } from './printing.js'

/** What a command would do without `--dry-run`. */
export interface Preview {
  /** Follows "would", such as `delete 2 keys`. */
  readonly action: string
  /** The same facts for `--json`. */
  readonly fields: object
}

export function printPreview(
  { action, fields }: Preview,
  { flags }: ParsedCommand<{ readonly json: boolean }>,
  { stdout }: CommandProcess,
): Promise<void> {
  const text = `would ${action} (dry run: nothing was written)`
  printLine(stdout, flags.json ? JSON.stringify({ ...fields, dryRun: true }) : text)
  return drained(stdout)
}
