import { hasCode, messageOf } from '../base/errors.js'
import { readConfigText } from '../member/configuration/index.js'
import { type Invocation, readInvocation, type Subcommand } from './command-line.js'
import { printProblem } from './printing.js'
import type { CommandProcess } from './serve.js'

const exitCodes = { ok: 0, failed: 1, misconfigured: 2 } as const

/** Runs the command and returns its exit code: 0, 1 (failed) or 2 (misconfigured). */
export async function runCommand(process: CommandProcess): Promise<number> {
  const { argv, env, stdout, stderr } = process
  let invocation: Invocation
  try {
    invocation = readInvocation({
      words: argv.slice(2),
      environment: env,
      readFile: readConfigText,
    })
    if (invocation.kind === 'subcommand') {
      await runSubcommand(invocation, process)
      return exitCodes.ok
    }
  } catch (error) {
    printProblem(stderr, messageOf(error))
    const isMisconfigured = hasCode(error, 'configuration-invalid')
    return isMisconfigured ? exitCodes.misconfigured : exitCodes.failed
  }
  if (invocation.kind === 'print') {
    stdout.write(`${invocation.text}\n`)
    return exitCodes.ok
  }
  // Imported lazily because `--help` and `--version` do not need the server code.
  const { serve } = await import('./serve.js')
  return exitCodes[await serve(invocation, process)]
}

/** Loads only the code that the subcommand needs. */
async function runSubcommand(command: Subcommand, process: CommandProcess): Promise<void> {
  const [group, verb] = command.path
  if (group === 'topic') return (await import('./topic-command.js')).runTopic(command, process)
  if (group === 'mirror') return (await import('./mirror-command.js')).runMirror(command, process)
  if (verb === 'save') return (await import('./snapshot-save.js')).saveSnapshot(command, process)
  const { printStatus, restoreSnapshot } = await import('./snapshot-command.js')
  return verb === 'status' ? printStatus(command, process) : restoreSnapshot(command, process)
}
