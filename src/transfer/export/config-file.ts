// Writes keys as an ordinary configuration file, for programs that know nothing of metastore.

import { describeProblems, isFolderMarker, type KeyProblem, type NameStyle } from '../keys/index.js'
import type { ByteString, StoredEntry } from '../stored-entry.js'
import { decodeUtf8 } from '../utf8.js'
import { writeEnv } from './env-writer.js'
import { writeProperties } from './properties-writer.js'
import type { EnvReader, Writer, WriterInput } from './writer.js'

/** The nested formats need the JSON parser, which is loaded on first use. */
const nested = () => import('./nested-writers.js')

const writers = {
  env: async () => writeEnv,
  properties: async () => writeProperties,
  'nested-json': async () => (await nested()).writeJson,
  'nested-yaml': async () => (await nested()).writeYaml,
  toml: async () => (await nested()).writeToml,
} satisfies Record<string, () => Promise<Writer>>

export type ConfigFormat = keyof typeof writers

export const configFormats = Object.keys(writers) as readonly ConfigFormat[]

export function isConfigFormat(name: string): name is ConfigFormat {
  return Object.hasOwn(writers, name)
}

interface ConfigFileOptions {
  readonly format: ConfigFormat
  /** Removed from every key. */
  readonly prefix: ByteString
  /** Decodes each value. Otherwise every value is the string that is stored. */
  readonly isTyped: boolean
  /** For `env` and `properties`. */
  readonly names?: NameStyle
  readonly reader?: EnvReader
  /** Warns of settings that need `--names`, for a caller that has the flag. */
  readonly suggestsNames?: boolean
}

/** @throws an error that names the keys that the format cannot represent */
export async function writeConfigFile(
  entries: Iterable<Pick<StoredEntry, 'key' | 'value' | 'isCoordination'>>,
  { format, prefix, isTyped, names, reader, suggestsNames = false }: ConfigFileOptions,
): Promise<{ text: string; warnings: string[] }> {
  const problems: KeyProblem[] = []
  const warnings: KeyProblem[] = []
  const values = new Map<string, string>()
  const input: WriterInput = {
    values,
    isTyped,
    names,
    reader,
    suggestsNames,
    reject: (reason, ...keys) => problems.push({ keys, reason }),
    warn: (reason, ...keys) => warnings.push({ keys, reason }),
  }
  for (const entry of entries) {
    if (entry.isCoordination || isFolderMarker(entry.key, entry.value)) continue
    const name = entry.key.slice(prefix.length)
    const key = decodeUtf8(name)
    const value = decodeUtf8(entry.value)
    if (key === undefined || value === undefined || key.includes('\0') || value.includes('\0')) {
      input.reject('binary data (invalid UTF-8 or a NUL byte) needs the json format', key ?? name)
    } else values.set(key, value)
  }
  const text = (await writers[format]())(input)
  const describe = (list: KeyProblem[]) => describeProblems(list, decodeUtf8(prefix) ?? prefix)
  if (problems.length > 0) {
    throw new Error(`cannot export as ${format}: ${describe(problems)}`)
  }
  return { text, warnings: warnings.length > 0 ? [describe(warnings)] : [] }
}
