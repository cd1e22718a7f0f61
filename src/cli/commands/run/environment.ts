import { isUtf8 } from 'node:buffer'
import type { PrefixSnapshot } from '../../../client/index.js'
import {
  describeProblems,
  isFolderMarker,
  type KeyProblem,
  untypedText,
  variableNames,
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

export interface EnvironmentOptions {
  readonly inherited: Readonly<Record<string, string | undefined>>
  /** Names that keys may set although they load code. */
  readonly allowed: readonly string[]
  readonly isTyped: boolean
}

/**
 * Returns the inherited variables without credentials, overridden by each layer in turn.
 * @throws Error that names keys but never quotes a value
 */
export function buildEnvironment(
  layers: readonly Layer[],
  { inherited, allowed, isTyped }: EnvironmentOptions,
): Environment {
  const problems: KeyProblem[] = []
  const stored = new Map<string, { key: string; value: Buffer }>()
  for (const { prefix, entries } of layers) {
    const mapped = variableNames(entries.map(([key]) => key))
    for (const { keys, reason } of mapped.problems) {
      problems.push({ keys: keys.map((key) => prefix + key), reason })
    }
    for (const [key, value] of entries) {
      const name = mapped.names.get(key)
      if (name !== undefined) stored.set(name, { key: prefix + key, value })
    }
  }
  const environment = new Map<string, string>()
  for (const [name, text] of Object.entries(withoutCredentials(inherited))) {
    if (text !== undefined) environment.set(name, text)
  }
  for (const [name, { key, value }] of stored) {
    const text = isTyped ? untypedText(value.toString()) : value.toString()
    const reason =
      loadsCode(name) && !allowed.includes(name)
        ? `${name} can load code; to let a key set it, pass --allow-env ${name}`
        : valueProblem(name, value, text)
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

function valueProblem(name: string, value: Buffer, text: string): string | undefined {
  // A JSON string can spell a lone surrogate.
  if (!isUtf8(value) || /\p{Surrogate}/u.test(text)) return 'the value is not UTF-8 text'
  if (text.includes('\0')) return 'a variable cannot contain a NUL byte'
  if (sizeOf(name, text) > maxVariableBytes) return 'a variable cannot be larger than 128 KiB'
  return undefined
}

function sizeOf(name: string, text: string): number {
  return Buffer.byteLength(`${name}=${text}\0`)
}
