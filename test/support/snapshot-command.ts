import { runCommand } from '../../src/cli/command.js'
import { testKeyVariables } from './run-command.js'

/** Runs `metastore snapshot …` as if from a terminal. Returns the exit code and output. */
export async function snapshotCommand(...words: string[]): Promise<[number, string]> {
  return interruptedSnapshotCommand(() => {}, ...words)
}

/**
 * Like {@link snapshotCommand}, but passes each signal handler that the command installs to
 * `onSignal`.
 */
export async function interruptedSnapshotCommand(
  onSignal: (name: string, listener: () => void) => void,
  ...words: string[]
): Promise<[number, string]> {
  let printed = ''
  const stream = { isTTY: true, write: (text: string) => (printed += text) }
  const env = testKeyVariables()
  const process = { argv: ['node', 'metastore', 'snapshot', ...words], env, on: onSignal }
  const code = await runCommand({ ...process, stdout: stream, stderr: stream } as never)
  return [code, printed]
}
