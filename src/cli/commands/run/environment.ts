import { isUtf8 } from 'node:buffer'
import type { PrefixSnapshot } from '../../../client/index.js'
import {
  describeProblems,
  type FlatOptions,
  isFolderMarker,
  type KeyProblem,
  settingId,
  type Variable,
  variablesOf,
} from '../../../transfer/keys/index.js'
import { withoutCredentials } from '../client-flags.js'
import type { Environment } from './supervisor.js'
import { loadsCode } from './unsafe-variables.js'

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

/** Selects keys as `client.config` does: one under several prefixes belongs to the longest. */
export function layersOf({ layers }: PrefixSnapshot, prefixes: readonly string[]): Layer[] {
  return prefixes.map((prefix, index) => {
    const nested = prefixes.filter((other) => other !== prefix && other.startsWith(prefix))
    const entries = (layers[index] ?? []).flatMap(({ key: stored, value }) => {
      const key = stored.toString()
      if (isFolderMarker(key, value) || nested.some((other) => key.startsWith(other))) return []
      return [[key.slice(prefix.length), value] as const]
    })
    return { prefix, entries }
  })
}

export interface EnvironmentOptions extends FlatOptions {
  readonly inherited: Readonly<Record<string, string | undefined>>
  /** Names that keys may set although they load code. */
  readonly allowed: readonly string[]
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
  const problems: KeyProblem[] = []
  const stored = mergeLayers(layers, options, problems)
  const environment = new Map<string, string>()
  for (const [name, text] of Object.entries(withoutCredentials(inherited))) {
    // .NET would choose at random between two spellings of a nested name.
    const isOverridden =
      names === 'dotnet' && name.includes('__') && stored.has(settingId(name, names))
    if (text !== undefined && !isOverridden) environment.set(name, text)
  }
  for (const { key, name, text, isText } of stored.values()) {
    const reason =
      loadsCode(name) && !allowed.includes(name)
        ? `${name} can load code; to let a key set it, pass --allow-env ${name}`
        : valueProblem(name, text, isText)
    if (reason !== undefined) problems.push({ keys: [key], reason })
    environment.set(name, text)
  }
  if (problems.length > 0) throw new Error(describeProblems(problems))
  let bytes = 0
  for (const [name, text] of environment) bytes += sizeOf(name, text) + pointerBytes
  if (bytes <= maxEnvironmentBytes) return environment
  const problem = `the environment takes ${bytes} bytes, over the limit of 1 MiB; use a narrower prefix`
  throw new Error(problem)
}

type StoredVariable = Variable & { readonly isText: boolean }

/** Returns the variables by their {@link settingId}. A later list replaces all of an earlier one. */
function mergeLayers(
  layers: readonly Layer[],
  options: FlatOptions,
  problems: KeyProblem[],
): Map<string, StoredVariable> {
  const idOf = (key: string) => settingId(key, options.names)
  let merged: (StoredVariable & { readonly keyId: string })[] = []
  for (const { prefix, entries } of layers) {
    const mapped = variablesOf(
      entries.map(([key, value]) => [key, value.toString()]),
      options,
    )
    for (const { keys, reason } of mapped.problems) {
      problems.push({ keys: keys.map((key) => prefix + key), reason })
    }
    const binary = new Set(entries.filter(([, value]) => !isUtf8(value)).map(([key]) => key))
    const replaced = new Set(entries.map(([key]) => idOf(key)))
    merged = merged.filter(({ keyId }) => !replaced.has(keyId))
    for (const { key, name, text } of mapped.variables) {
      merged.push({ key: prefix + key, keyId: idOf(key), name, text, isText: !binary.has(key) })
    }
  }
  return new Map(merged.map((variable) => [idOf(variable.name), variable]))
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
