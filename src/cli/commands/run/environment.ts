import { isUtf8 } from 'node:buffer'
import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import {
  type Environment,
  isSetting,
  loadsCode,
  type PrefixSnapshot,
} from '../../../settings/index.js'
import { fromText } from '../../../transfer/index.js'
import {
  belongsTo,
  describeProblems,
  type Layer as EncodedLayer,
  expandReferences,
  type FlatOptions,
  type KeyProblem,
  keepsSpelling,
  mergeFlat,
  settingId,
  type Variable,
  variablesOf,
} from '../../../transfer/keys/index.js'
import { rejectAlteredVariables } from '../../altered-text.js'
import { withoutCredentials } from '../shared/client-flags.js'

/** Linux's limit on `NAME=value` with its terminating NUL. */
const maxVariableBytes = 128 * 1024

/** macOS's limit, and half of Linux's usual one, which leaves room for the arguments. */
const maxEnvironmentBytes = 1024 * 1024

/** The kernel also counts a pointer per variable. */
const pointerBytes = 8

/** The keys under one prefix, relative to it. */
export interface Layer {
  readonly prefix: string
  readonly entries: readonly (readonly [key: string, value: Buffer])[]
}

export function layersOf({ layers }: PrefixSnapshot, prefixes: readonly string[]): Layer[] {
  return prefixes.map((prefix, index) => {
    const entries = (layers[index] ?? []).flatMap((entry) => {
      const key = entry.key.toString()
      if (!isSetting(entry) || !belongsTo(key, prefix, prefixes)) return []
      return [[key.slice(prefix.length), entry.value] as const]
    })
    return { prefix, entries }
  })
}

/** Keys that cannot be variables. Its problems have whole keys. */
export class VariableError extends Error {
  readonly problems: readonly KeyProblem[]

  constructor(problems: readonly KeyProblem[]) {
    super(describeProblems(problems))
    this.problems = problems
  }
}

export interface EnvironmentOptions extends FlatOptions {
  readonly inherited: Readonly<Record<string, string | undefined>>
  /** The inherited variables that were not UTF-8, which the program must not get. */
  readonly altered?: readonly string[]
  /** Names that keys may set although they load code. */
  readonly allowed: readonly string[]
  readonly expands?: boolean
}

/**
 * Returns the layers with their references expanded, if the options ask for that.
 * @throws ExpansionError
 */
export function expandedLayers(
  layers: readonly Layer[],
  options: EnvironmentOptions,
): readonly Layer[] {
  if (!options.expands) return layers
  const { isTyped, names } = options
  const expansion = expandReferences(encodedLayers(layers), {
    isTyped,
    names,
    visible: (written) => mergeFlat(written, options, (key) => settingId(key, names)),
    maxInsertedMiB: maxEnvironmentBytes / 1024 ** 2,
  })
  return expansion.layers.map(decodedLayer)
}

export function encodedLayers(layers: readonly Layer[]): EncodedLayer[] {
  return layers.map(({ prefix, entries }) => ({
    prefix,
    entries: entries.map(([key, value]) => [fromText(key), toByteString(value)] as const),
  }))
}

function decodedLayer({ prefix, entries }: EncodedLayer): Layer {
  return {
    prefix,
    entries: entries.map(([key, value]) => [fromByteString(key).toString(), fromByteString(value)]),
  }
}

/**
 * Returns the inherited variables without credentials, overridden by each layer in turn.
 * @throws Error that names keys but never quotes a value
 */
export function buildEnvironment(
  layers: readonly Layer[],
  options: EnvironmentOptions,
): Environment {
  const { inherited, allowed, names } = options
  const { stored, problems } = storedVariables(layers, options)
  // One flag covers both spellings of a key.
  const permitted = names === undefined ? allowed.map((name) => name.toUpperCase()) : allowed
  const environment = new Map<string, string>()
  for (const [name, text] of Object.entries(withoutCredentials(inherited))) {
    // .NET would choose at random between two spellings of a nested name.
    const isOverridden =
      names === 'dotnet' && name.includes('__') && stored.has(settingId(name, names))
    if (text !== undefined && !isOverridden) environment.set(name, text)
  }
  for (const { key, name, text, isText } of stored.values()) {
    const reason =
      loadsCode(name) && !permitted.includes(names === undefined ? name.toUpperCase() : name)
        ? `${name} can load code; to let a key set it, pass --allow-env ${name}`
        : valueProblem(name, text, isText)
    if (reason !== undefined) problems.push({ keys: [key], reason })
    environment.set(name, text)
  }
  if (problems.length > 0) throw new VariableError(problems)
  // An overridden key's spelling gets the value that overrides it.
  for (const [key] of layers.flatMap(({ entries }) => entries)) {
    const variable = keepsSpelling(key, names) && stored.get(settingId(key, names))
    if (variable && !stored.has(key)) environment.set(key, variable.text)
  }
  const { altered = [] } = options
  rejectAlteredVariables(altered.filter((name) => environment.get(name) === inherited[name]))
  let bytes = 0
  for (const [name, text] of environment) bytes += sizeOf(name, text) + pointerBytes
  if (bytes <= maxEnvironmentBytes) return environment
  const problem = `the environment takes ${bytes} bytes, over the limit of 1 MiB; use a narrower prefix`
  throw new Error(problem)
}

type StoredVariable = Variable & { readonly isText: boolean }

/** Returns the variables by name, or for .NET by their {@link settingId}. */
function storedVariables(
  layers: readonly Layer[],
  options: FlatOptions,
): { stored: Map<string, StoredVariable>; problems: KeyProblem[] } {
  const problems: KeyProblem[] = []
  const idOf = (key: string) => settingId(key, options.names)
  const merged = mergeFlat(encodedLayers(layers), options, idOf)
  const variables = new Map<string, StoredVariable>()
  for (const { prefix, entries } of merged.map(decodedLayer)) {
    const mapped = variablesOf(
      entries.map(([key, value]) => [key, value.toString()]),
      options,
    )
    for (const { keys, reason } of mapped.problems) {
      problems.push({ keys: keys.map((key) => prefix + key), reason })
    }
    const binary = new Set(entries.filter(([, value]) => !isUtf8(value)).map(([key]) => key))
    for (const { key, name, text } of mapped.variables) {
      const id = options.names === 'dotnet' ? idOf(name) : name
      variables.set(id, { key: prefix + key, name, text, isText: !binary.has(key) })
    }
  }
  return { stored: variables, problems }
}

function valueProblem(name: string, text: string, isText: boolean): string | undefined {
  // A JSON string can spell a lone surrogate.
  if (!isText || /\p{Surrogate}/u.test(text)) return 'the value is not UTF-8 text'
  if (text.includes('\0')) return 'a variable cannot contain a NUL byte'
  if (sizeOf(name, text) > maxVariableBytes) return 'a variable cannot be larger than 128 KiB'
  return undefined
}

function sizeOf(name: string, text: string): number {
  return Buffer.byteLength(`${name}=${text}\0`)
}
