// Selects the format of a file by its name or, failing that, by comparing its possible readings.

import { isAssignment } from './env-file.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import {
  formatNames,
  type ImportFormat,
  isXml,
  type Reading,
  readAs,
  type Source,
  textEntries,
  unsupported,
} from './import-formats.js'
import { untypedText } from './keys/index.js'
import { quoteKey } from './utf8.js'

const extensions: readonly [RegExp, ImportFormat][] = [
  [/\.jsonc?$/i, 'json'],
  [/\.ya?ml$/i, 'yaml'],
  [/\.toml$/i, 'toml'],
  [/\.properties$/i, 'properties'],
  [/\.env(?:\.[^./\\]+)*$/i, 'env'],
]

const unsupportedExtensions: readonly [RegExp, string][] = [
  [/\.ini$/i, 'INI'],
  [/\.(?:xml|plist)$/i, 'XML'],
  [/\.(?:hcl|tf|tfvars|nomad)$/i, 'HCL'],
  [/\.hocon$/i, 'HOCON'],
  [/\.json5$/i, 'JSON5'],
  [/\.[ct]sv$/i, 'CSV'],
]

const section = /^[ \t]*\[\[?[ \t]*[\p{L}_"'][^[\]\n,]*\]\]?[ \t]*(?:[#;].*)?\n/mu
/** Suggests TOML, whose types a typed import would lose. */
const spacedAssignment = /^[^\n#=]*[ \t]=/m
const block = /^[a-z_][\w-]*(?:[ \t]+"[^"\n]*")*[ \t]*\{[ \t]*$/m

export function formatOfName(name: string): ImportFormat | undefined {
  return extensions.find(([pattern]) => pattern.test(name))?.[1]
}

export async function readDetected(name: string, source: Source): Promise<Reading> {
  const named = formatOfName(name)
  if (named !== undefined) return readAs(named, source)
  if (isXml(source)) throw unsupported('XML')
  const foreign = unsupportedExtensions.find(([pattern]) => pattern.test(name))?.[1]
  try {
    return await (foreign ? readForeign(foreign, source) : readContent(source))
  } catch (error) {
    if (!(error instanceof ImportError)) throw error
    if (foreign !== undefined) throw unsupported(foreign)
    if (error.option === 'document') throw error
    const likeness = likenessOf(source)
    if (likeness) error.message += ` (the file looks like ${likeness}, which is not supported)`
    else if (!source.firstLine.startsWith('{')) error.option = 'format'
    throw error
  }
}

function likenessOf({ text, firstLine }: Source): string | undefined {
  if (firstLine.startsWith('{')) return undefined
  if (block.test(text)) return 'HCL'
  return firstLine.startsWith(';') || section.test(text) ? 'INI' : undefined
}

function formatOfContent({ text, firstLine }: Source): ImportFormat {
  if (section.test(`${firstLine}\n`) && /[=:]/.test(text)) return 'toml'
  if (/^(?:[{[]|\/[/*])/.test(firstLine)) return 'json'
  if (/^(?:"[^"]*"|'[^']*')\s*=/.test(firstLine)) return 'toml'
  return isAssignment(firstLine) ? 'env' : 'yaml'
}

/** Accepts a file of an unsupported format only if it uses nothing but syntax that we share. */
async function readForeign(foreign: string, source: Source): Promise<Reading> {
  const format = formatOfContent(source)
  if (format === 'json') return readAs(format, source)
  if (format === 'toml' || /;|[$%]\{/.test(source.text)) throw unsupported(foreign)
  const reading = await readAs(format, source)
  const entries = listed(reading)
  // HCL quotes strings as TOML does. INI takes values literally.
  const other = await rivalReading(foreign === 'HCL' ? 'toml' : 'properties', source)
  if (other === undefined || firstDifference(entries, other)) throw unsupported(foreign)
  return { entries, warnings: reading.warnings ?? [] }
}

async function readContent(source: Source): Promise<Reading> {
  const format = formatOfContent(source)
  if (format === 'json' || format === 'toml') return readAs(format, source)
  if (format === 'yaml') {
    const reading = await readAs(format, source)
    const isNested = /^(?:[ \t]+[^\s#]|-)/m.test(source.text)
    return isNested || 'isPartial' in reading ? reading : compared(format, listed(reading), source)
  }
  let reading: Reading
  try {
    reading = await readAs('env', source)
  } catch (error) {
    if (section.test(source.text)) return readAs('toml', source)
    const toml = await rivalReading('toml', source)
    if (toml === undefined) throw error
    return compared('toml', toml, source)
  }
  const { entries, warnings = [] } = await compared('env', listed(reading), source)
  return { entries, warnings: [...(reading.warnings ?? []), ...warnings] }
}

/**
 * Reports a file that another format reads differently. For .env and YAML that is only a warning,
 * because scripts pipe them without naming the format.
 */
async function compared(
  format: ImportFormat,
  entries: readonly FileEntry[],
  source: Source,
): Promise<Reading> {
  const warnings: string[] = []
  for (const rival of format === 'env'
    ? (['properties', 'toml'] as const)
    : (['properties'] as const)) {
    const other = await rivalReading(rival, source)
    const entry = other && firstDifference(entries, other)
    if (entry === undefined) continue
    const problem = `${formatNames[format]} and ${formatNames[rival]} read ${quoteKey(entry.key)} differently`
    if (
      format === 'toml' ||
      (source.typed && rival === 'toml' && spacedAssignment.test(source.text))
    ) {
      throw new ImportError(problem, entry.line, 'format')
    }
    warnings[0] ??= `line ${entry.line}: ${problem}; the file is read as ${formatNames[format]} unless you choose a format`
  }
  return { entries, warnings }
}

/** Returns undefined if the file is not plausible in this format. */
async function rivalReading(
  format: 'toml' | 'properties',
  source: Source,
): Promise<readonly FileEntry[] | undefined> {
  try {
    if (format === 'toml') return listed(await readAs(format, source))
    const { entries, hasSeparators } = (await import('./properties-file.js')).parseProperties(
      source.text,
    )
    return hasSeparators ? [...textEntries(entries, source)] : undefined
  } catch (error) {
    if (error instanceof ImportError) return undefined
    throw error
  }
}

function listed({ entries }: Reading): FileEntry[] {
  const keys = new Allowance(importLimits.keys, 'keys')
  const bytes = new Allowance(importLimits.bytes, 'bytes of keys and values')
  return Array.from(entries, (entry) => {
    keys.use(1, entry.line)
    bytes.use(entry.key.length + entry.value.length, entry.line)
    return entry
  })
}

function firstDifference(
  ours: readonly FileEntry[],
  theirs: readonly FileEntry[],
): FileEntry | undefined {
  // Only some of the formats have types.
  const textOf = ({ value, comparedBy }: FileEntry) => (comparedBy ? untypedText(value) : value)
  const differs = (entry: FileEntry, at: number) => {
    const other = theirs[at]
    return entry.key !== other?.key || textOf(entry) !== textOf(other)
  }
  return ours.find(differs) ?? theirs[ours.length]
}
