import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { isOneKey } from '../../../client/index.js'
import { readPrefix } from '../../../client/stored-entries.js'
import { reservedPrefix } from '../../../domain/keys/reserved-prefix.js'
import {
  type ConfigFormat,
  type ExportFormat,
  ExportWriter,
  fitsImport,
  fromText,
  isConfigFormat,
  isExported,
  isTransferred,
  type StoredEntry,
} from '../../../transfer/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import { checkBackupSource } from '../../parsing/backup-source.js'
import { isGiven } from '../../parsing/flag.js'
import { rejectWidePrefixes, requiredPrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ExportContent } from './export-content.js'
import { exportToFile } from './export-file.js'
import { checkHeld, configFileText, exportFormatOf, forTerminal } from './export-format.js'
import { type ExportSource, readKey, readKeys, withExportSource } from './export-source.js'
import { OutputFile } from './output-file.js'

const fileFlags = ['output', 'watch', 'check', 'reload', 'dry-run'] as const

/** Runs `metastore export`. */
export async function runExport(
  command: Subcommand<'export'>,
  process: CommandProcess,
): Promise<number> {
  const { flags } = command
  const path = flags.output
  if (flags.format !== 'raw') rejectWidePrefixes(command, command.operands, 'read')
  for (const name of fileFlags.filter((each) => isGiven(flags[each]))) {
    if (path === undefined) throw configurationError(`--${name} requires --output`)
    if (!String(flags[name]).trim()) throw configurationError(`--${name}: must not be empty`)
  }
  for (const name of (['at', 'from'] as const).filter((each) => isGiven(flags[each]))) {
    if (flags.watch) throw configurationError(`--watch cannot be used with --${name}`)
  }
  if (flags.report !== undefined && !flags.watch)
    throw configurationError('--report requires --watch')
  if (flags['mask-secrets'] && (!flags.expand || path !== undefined))
    throw configurationError('--mask-secrets requires --expand, and cannot be used with --output')
  checkBackupSource(flags)
  if (path !== undefined) return exportToFile(new OutputFile(path), command, process)
  const needsKeys = isGiven(flags.required) && requiredPrefixes(flags, command.operands).length > 0
  const isWhole = flags.format === 'raw' || command.operands.length > 1 || needsKeys
  if (isWhole || flags.expand) await printContent(command, process)
  else await printPrefix(command, process)
  return 0
}

/** Prints content that must be read as a whole first. */
async function printContent(command: Subcommand<'export'>, process: CommandProcess): Promise<void> {
  if (command.flags.json && command.flags.format === 'raw')
    throw configurationError('--format raw cannot be used with --json')
  const source = new ExportContent(command, process.stderr)
  await withExportSource(command, process, async (from) => {
    const { content } = await source.render(await readKeys(from, source))
    if (process.stdout.isTTY) {
      for (const line of content.toString().replace(/\n$/, '').split('\n')) {
        printLine(process.stdout, line)
      }
    } else process.stdout.write(content)
    await drained(process.stdout, from.signal)
    from.signal?.throwIfAborted()
  })
}

/** Prints one prefix, page by page if the format allows. */
async function printPrefix(command: Subcommand<'export'>, process: CommandProcess): Promise<void> {
  const format = exportFormatOf(command)
  try {
    await withExportSource(command, process, (source) => write(source, format, command, process))
  } catch (error) {
    // With --at, running it again would not help.
    if (command.flags.at !== undefined || !hasCode(error, 'compacted')) throw error
    const message = 'the export is incomplete because its revision was compacted; run it again'
    throw new MetastoreError('compacted', message)
  }
}

/** Finds the folder that an operand names, or the key if the format can hold a lone one. */
async function select(source: ExportSource, name: string, format: ExportFormat | ConfigFormat) {
  const { store, at } = source
  const isKey = !isConfigFormat(format) && (await isOneKey(store, Buffer.from(name), [at]))
  const prefixText = isKey ? name : folderOf(name)
  const prefix = fromText(prefixText)
  const pages = isKey ? [await readKey(source, prefix)] : readPrefix(store, prefix, at)
  return { prefixText, prefix, pages }
}

async function write(
  source: ExportSource,
  format: ExportFormat | ConfigFormat,
  command: Subcommand<'export'>,
  { stdout, stderr }: CommandProcess,
): Promise<void> {
  const { signal } = source
  const { prefixText, prefix, pages } = await select(source, command.operands[0] ?? '', format)
  const writer = isConfigFormat(format) ? undefined : new ExportWriter(format)
  /** A configuration file is checked as a whole before any of it is written. */
  const held: StoredEntry[] = []
  // Output that scrolls past on the terminal is its own progress.
  const progress = stdout.isTTY ? undefined : new ProgressLine(stderr)
  let keys = 0
  let bytes = 0
  let skipped = 0
  try {
    for await (const { entries, revision } of pages) {
      const wanted = entries.filter(
        ({ key, isCoordination }) =>
          isExported(key, prefix) && !(isCoordination && isConfigFormat(format)),
      )
      keys += wanted.length
      skipped += entries.filter(({ key }) => !isTransferred(key, prefix)).length
      if (writer === undefined) {
        for (const entry of wanted) {
          held.push(entry)
          bytes += entry.key.length + entry.value.length
        }
        checkHeld(keys, bytes)
      } else {
        const start = bytes === 0 ? writer.start(prefix, revision) : ''
        const text = start + wanted.map((entry) => writer.entry(entry)).join('')
        stdout.write(text)
        bytes += Buffer.byteLength(text)
      }
      progress?.show(`exporting: ${counted(keys, 'key')}`)
      await drained(stdout, signal)
      signal?.throwIfAborted()
    }
  } finally {
    progress?.clear()
  }
  const missing = `no keys start with ${quote(prefixText)}`
  // A program would start from the empty file. An export file says that it is empty.
  if (keys === 0 && isConfigFormat(format) && !isGiven(command.flags.required))
    throw new Error(missing)
  const end = isConfigFormat(format)
    ? await configFileText(held, format, prefix, command, stderr)
    : (writer?.end() ?? '')
  stdout.write(stdout.isTTY ? forTerminal(end) : end)
  await drained(stdout, signal)
  signal?.throwIfAborted()
  if (skipped > 0)
    printProblem(stderr, `skipped ${counted(skipped, 'key')} under ${reservedPrefix}`)
  else if (keys === 0) printProblem(stderr, missing)
  if (!isConfigFormat(format) && !fitsImport(format, keys, bytes + end.length)) {
    const advice = format === 'yaml' ? 'JSON or narrower prefixes' : 'narrower prefixes'
    printProblem(stderr, `this export is too large to import as one file; use ${advice}`)
  }
}
