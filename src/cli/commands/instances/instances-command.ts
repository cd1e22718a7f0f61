import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, withStore } from '../shared/client-flags.js'
import { checkInstances, type Wait } from './check-instances.js'
import { WaitProgress } from './wait-progress.js'

const defaultTimeoutMs = 300_000

/** Runs `metastore instances`. */
export function runInstances(
  command: Subcommand<'instances'>,
  process: CommandProcess,
): Promise<number> {
  const { flags, operands } = command
  const progress = new WaitProgress(process, systemClock)
  const wait = waitOf(flags)
  if (flags.retry && flags.promote)
    throw configurationError('--promote: cannot be combined with --retry')
  const request = {
    prefix: folderOf(operands[0] ?? ''),
    wait: wait && { ...wait, onProgress: (text: string) => progress.show(text) },
    retry: flags.retry,
    promote: flags.promote,
    check: flags.check,
    endpoints: flags.endpoints[0],
  }
  return withStore(command, process, async (store) => {
    const checking = checkInstances(store, systemClock, request)
    const { lines, json, problems, exitCode } = await checking.finally(() => progress.close())
    await printResult(lines, json, command, process)
    for (const problem of problems) printProblem(process.stderr, problem)
    return exitCode
  })
}

function waitOf(flags: Subcommand<'instances'>['flags']): Wait | undefined {
  const timeoutMs = new ClientFlags<'timeout'>(flags, {}).duration('timeout') ?? defaultTimeoutMs
  const { expect = '1' } = flags
  if (!/^[1-9]\d{0,8}$/.test(expect)) {
    throw configurationError(`--expect: must be a positive integer, not ${quote(expect)}`)
  }
  if (flags.wait)
    return { timeoutMs, expected: Number(expect), undoOnReject: flags['undo-on-reject'] }
  for (const name of ['timeout', 'expect'] as const) {
    if (flags[name] !== undefined) throw configurationError(`--${name}: requires --wait`)
  }
  if (flags['undo-on-reject']) throw configurationError('--undo-on-reject: requires --wait')
  return undefined
}
