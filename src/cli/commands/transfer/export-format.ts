import { escapeControls, quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import {
  type ByteString,
  type ConfigFormat,
  configFormats,
  type ExportFormat,
  importLimits,
  isConfigFormat,
  type StoredEntry,
  writeConfigFile,
} from '../../../transfer/index.js'
import { printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { nameStyleOf } from '../shared/name-style.js'
import { decodesValues, typedOf } from '../shared/typed-flag.js'

/** Reads `--format`, and rejects the flags that contradict it. */
export function exportFormatOf({ flags }: Subcommand<'export'>): ExportFormat | ConfigFormat {
  const format = flags.format ?? (flags.yaml ? 'yaml' : 'json')
  const others = configFormats.join(', ')
  if (format !== 'json' && format !== 'yaml' && !isConfigFormat(format)) {
    throw configurationError(
      `--format must be one of json, yaml, ${others}, raw, not ${quote(format)}`,
    )
  }
  for (const shorthand of ['json', 'yaml'] as const) {
    if (flags[shorthand] && format !== shorthand) {
      throw configurationError(`export: choose either --${shorthand} or --format ${format}`)
    }
  }
  for (const [name, isSet] of Object.entries({ typed: typedOf(flags), expand: flags.expand })) {
    if (isSet && !isConfigFormat(format)) {
      throw configurationError(`--${name} requires --format with one of ${others}`)
    }
  }
  const names = nameStyleOf(flags)
  const flatFormats = names === 'dotnet' ? ['env'] : ['env', 'properties']
  if (names !== undefined && !flatFormats.includes(format)) {
    throw configurationError(`--names ${names} requires --format ${flatFormats.join(' or ')}`)
  }
  if (readerOf(flags) !== undefined && format !== 'env') {
    throw configurationError('--reader requires --format env')
  }
  return format
}

function readerOf({ reader }: Subcommand<'export'>['flags']): 'sh' | 'compose' | undefined {
  if (reader === undefined || reader === 'sh' || reader === 'compose') return reader
  throw configurationError(`--reader must be sh or compose, not ${quote(reader)}`)
}

/** Returns the whole file, and prints the warnings that are not in `printed`, which it updates. */
export async function configFileText(
  entries: Iterable<Pick<StoredEntry, 'key' | 'value'>>,
  format: ConfigFormat,
  prefix: ByteString,
  { flags }: Subcommand<'export'>,
  stderr: CommandProcess['stderr'],
  printed = new Set<string>(),
): Promise<string> {
  const file = await writeConfigFile(entries, {
    format,
    prefix,
    isTyped: decodesValues(flags),
    names: nameStyleOf(flags),
    reader: readerOf(flags),
    suggestsNames: true,
  })
  const fresh = file.warnings.filter((warning) => !printed.has(warning))
  for (const warning of fresh) printProblem(stderr, `warning: ${warning}`)
  printed.clear()
  for (const warning of file.warnings) printed.add(warning)
  return file.text
}

/** A .env file has no escapes for control characters, which a terminal would interpret. */
export function forTerminal(text: string): string {
  return text.split('\n').map(escapeControls).join('\n')
}

/** Escapes can make a file six times larger, and a string holds at most 512 MiB. */
export const maxHeldMiB = 64

export function checkHeld(keys: number, bytes: number): void {
  if (keys <= importLimits.keys && bytes <= maxHeldMiB * 1024 ** 2) return
  throw new Error(
    `a configuration file is limited to ${importLimits.keys} keys and ${maxHeldMiB} MiB; use --format json or a narrower prefix`,
  )
}
