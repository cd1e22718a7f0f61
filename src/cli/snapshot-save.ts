import { systemFileSystem } from '../base/file-system.js'
import { ProcessRef } from '../base/process-ref.js'
import { excerpt } from '../base/quoting.js'
import { type ConnectOptions, readSnapshot } from '../client/index.js'
import { configurationError } from '../member/configuration/index.js'
import { writeSnapshotFile } from '../store/backup/index.js'
import { ClientFlags, connectionFlags, stopSignal } from './client-flags.js'
import { printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'

interface SaveRequest {
  readonly path: string
  readonly endpoints: readonly string[]
  readonly options: ConnectOptions
}

/**
 * Runs `metastore snapshot save`.
 * @throws MetastoreError with a user-facing message
 */
export async function saveSnapshot(
  words: readonly string[],
  process: CommandProcess,
): Promise<void> {
  const { path, endpoints, options } = readWords(words, process.env)
  const progress = new ProgressLine(process.stderr)
  // Client sockets do not keep the process alive.
  const saving = new ProcessRef().during(
    writeSnapshotFile({
      files: systemFileSystem,
      path,
      responses: readSnapshot(endpoints, options, stopSignal(process)),
      onProgress: (writtenBytes, totalBytes) => progress.showBytes(writtenBytes, totalBytes),
    }),
  )
  const { revision, changes, leases } = await saving.finally(() => progress.clear())
  printLine(
    process.stdout,
    `saved revision ${revision} with ${changes} changes and ${leases} leases to ${path}`,
  )
}

function readWords(words: readonly string[], env: CommandProcess['env']): SaveRequest {
  const flags = new ClientFlags('snapshot save', words, env, ['endpoints', ...connectionFlags()])
  const [path, stray] = flags.operands
  if (path === undefined) throw configurationError('snapshot save: missing file name')
  if (stray !== undefined)
    throw configurationError(`snapshot save: unexpected argument ${excerpt(stray)}`)
  const endpoints = (flags.get('endpoints') ?? '127.0.0.1:2379').split(',')
  return { path, endpoints, options: flags.connectOptions() }
}
