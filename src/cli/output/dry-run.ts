import type { ParsedCommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'
import { printResult } from './result.js'

/** What a command would do without `--dry-run`. */
export interface Preview {
  /** Follows "would", such as `delete 2 keys`. */
  readonly action: string
  /** Lines that precede the summary. */
  readonly details?: readonly string[]
  /** The same facts for `--json`. */
  readonly fields: object
}

export function printPreview(
  { action, details = [], fields }: Preview,
  command: ParsedCommand<{ readonly json: boolean }>,
  process: CommandProcess,
): Promise<void> {
  const text = `would ${action} (dry run: nothing was written)`
  return printResult([...details, text], { ...fields, dryRun: true }, command, process)
}
