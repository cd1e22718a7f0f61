import { readFileSync } from 'node:fs'
import { hasCode, messageOf } from '../base/errors.js'
import { type Invocation, readInvocation } from '../member/configuration/index.js'
import { printProblem } from './printing.js'
import type { CommandProcess } from './serve.js'

const exitCodes = { ok: 0, failed: 1, misconfigured: 2 } as const

/** Runs the command and returns its exit code: 0, 1 (failed) or 2 (misconfigured). */
export async function runCommand(process: CommandProcess): Promise<number> {
  const { argv, env, stdout, stderr } = process
  let invocation: Invocation
  try {
    if (argv[2] === 'snapshot') {
      const { runSnapshotCommand } = await import('./snapshot-command.js')
      await runSnapshotCommand(argv.slice(3), process)
      return exitCodes.ok
    }
    if (argv[2] === 'mirror') {
      const { runMirrorCommand } = await import('./mirror-command.js')
      await runMirrorCommand(argv.slice(3), process)
      return exitCodes.ok
    }
    if (argv[2] === 'topic') {
      const { runTopicCommand } = await import('./topic-command.js')
      await runTopicCommand(argv.slice(3), process)
      return exitCodes.ok
    }
    const readFile = (path: string) => readFileSync(path, 'utf8')
    invocation = readInvocation({ words: argv.slice(2), environment: env, readFile })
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
  return (await serve(invocation, process)) ? exitCodes.ok : exitCodes.failed
}
