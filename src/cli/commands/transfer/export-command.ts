import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { reservedPrefix } from '../../../base/reserved-prefix.js'
import {
  type ExportFormat,
  ExportWriter,
  fitsImport,
  fromText,
  isTransferred,
} from '../../../transfer/index.js'
import { counted, drained, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { Subcommand } from '../../parsing/command-definition.js'
import { pointOf, revisionOf } from '../../parsing/request-flags.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../client-flags.js'
import { readPrefix, type TransferStore } from '../stored-entries.js'

/** Runs `metastore export`. */
export async function runExport(command: Subcommand, process: CommandProcess): Promise<void> {
  const { flags, operands } = command
  const format = flags.get('format') ?? (flags.has('yaml') ? 'yaml' : 'json')
  if (format !== 'json' && format !== 'yaml') {
    throw configurationError(`--format must be json or yaml, not ${quote(format)}`)
  }
  if (flags.has(format === 'json' ? 'yaml' : 'json')) {
    throw configurationError('export: choose either JSON or YAML')
  }
  const point = pointOf(command, 'at')
  try {
    await withStore(command, process, async (store) =>
      write(store, operands[0] ?? '', await revisionOf(store, point), format, process),
    )
  } catch (error) {
    // With --at, running it again would not help.
    if (point !== undefined || !hasCode(error, 'compacted')) throw error
    const message = 'the export is incomplete because its revision was compacted; run it again'
    throw new MetastoreError('compacted', message)
  }
}

async function write(
  store: TransferStore,
  prefixText: string,
  at: number,
  format: ExportFormat,
  { stdout, stderr }: CommandProcess,
): Promise<void> {
  const prefix = fromText(prefixText)
  const writer = new ExportWriter(format)
  // Output that scrolls past on the terminal is its own progress.
  const progress = stdout.isTTY ? undefined : new ProgressLine(stderr)
  let [keys, bytes, skipped] = [0, 0, 0]
  try {
    for await (const { entries, revision } of readPrefix(store, prefix, at)) {
      const wanted = entries.filter(({ key }) => isTransferred(key, prefix))
      const start = bytes === 0 ? writer.start(prefix, revision) : ''
      const text = start + wanted.map((entry) => writer.entry(entry)).join('')
      stdout.write(text)
      keys += wanted.length
      skipped += entries.length - wanted.length
      bytes += Buffer.byteLength(text)
      progress?.show(`exporting: ${counted(keys, 'key')}`)
      await drained(stdout)
    }
  } finally {
    progress?.clear()
  }
  const end = writer.end()
  stdout.write(end)
  await drained(stdout)
  if (skipped > 0)
    printProblem(stderr, `skipped ${counted(skipped, 'key')} under ${reservedPrefix}`)
  else if (keys === 0) printProblem(stderr, `no keys start with ${quote(prefixText)}`)
  if (!fitsImport(format, keys, bytes + end.length)) {
    const advice = format === 'yaml' ? 'JSON or narrower prefixes' : 'narrower prefixes'
    printProblem(stderr, `this export is too large to import as one file; use ${advice}`)
  }
}
