import { configurationError } from '../../../base/errors/errors.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { checkWithProgress, waitOf } from './command-wait.js'

/** Runs `metastore instances`. */
export function runInstances(
  command: Subcommand<'instances'>,
  process: CommandProcess,
): Promise<number> {
  const { flags, operands } = command
  const wait = waitOf(flags)
  if (flags.retry && flags.promote)
    throw configurationError('--promote: cannot be combined with --retry')
  const request = {
    prefix: folderOf(operands[0] ?? ''),
    wait,
    retry: flags.retry,
    promote: flags.promote,
    check: flags.check,
    endpoints: flags.endpoints[0],
    onEdited: async (lines: string[]) => {
      if (!flags.json && lines.length > 0) await printResult(lines, {}, command, process)
    },
  }
  return withStore(command, process, async (store) => {
    const { lines, json, problems, exitCode } = await checkWithProgress(store, request, process)
    await printResult(lines, json, command, process)
    for (const problem of problems) printProblem(process.stderr, problem)
    return exitCode
  })
}
