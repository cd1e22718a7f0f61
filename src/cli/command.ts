import { hasCode, messageOf } from '../base/errors/errors.js'
import { redactUrlsIn } from '../base/network/redact-url.js'
import { rejectAlteredArguments } from './altered-text.js'
import { loadHandler } from './handlers.js'
import { drained, printProblem } from './output/printing.js'
import { readClientCommand } from './parsing/client-command-line.js'
import type { Invocation } from './parsing/command-line.js'
import type { Subcommand } from './parsing/subcommands.js'
import type { CommandProcess } from './serve/serve.js'

const exitCodes = { ok: 0, failed: 1, misconfigured: 2 } as const

/** Runs the command and returns its exit code: 0, 1 (failed) or 2 (misconfigured). */
export async function runCommand(process: CommandProcess): Promise<number> {
  const { argv, env, stdout, stderr } = process
  const words = argv.slice(2)
  let invocation: Invocation
  try {
    invocation = readClientCommand(words) ?? (await readWithSettings(words, env))
    if (invocation.kind !== 'print') {
      rejectAlteredArguments(invocation.kind === 'serve' ? 'serve' : invocation.name, words)
    }
    if (invocation.kind === 'subcommand') return await runSubcommand(invocation, process)
  } catch (error) {
    // A URL that was given instead of a path comes back in errors of the file system.
    printProblem(stderr, redactUrlsIn(messageOf(error)))
    const isMisconfigured = hasCode(error, 'configuration-invalid')
    return isMisconfigured ? exitCodes.misconfigured : exitCodes.failed
  }
  if (invocation.kind === 'print') {
    stdout.write(`${invocation.text}\n`)
    await drained(stdout)
    return exitCodes.ok
  }
  // Imported lazily because `--help` and `--version` do not need the server code.
  const { serve } = await import('./serve/serve.js')
  const { tuneV8 } = await import('./serve/v8-tuning.js')
  const tuning = tuneV8()
  return exitCodes[await serve(invocation, process).finally(() => tuning?.cancel())]
}

async function readWithSettings(
  words: readonly string[],
  environment: CommandProcess['env'],
): Promise<Invocation> {
  const { readInvocation } = await import('./parsing/command-line.js')
  const { readConfigText } = await import('../member/configuration/config-file.js')
  return readInvocation({ words, environment, readFile: readConfigText })
}

async function runSubcommand(command: Subcommand, process: CommandProcess): Promise<number> {
  const run = await loadHandler(command.name)
  const { completeConnection, withAdvice } = await import('./commands/shared/connection-setup.js')
  try {
    return (await run(await completeConnection(command, process), process)) ?? exitCodes.ok
  } catch (error) {
    throw withAdvice(error, command)
  }
}
