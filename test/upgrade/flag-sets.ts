// Records how a release reads server flags, variables and configuration files, and compares later.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import type { readInvocation } from '../../src/cli/parsing/command-line.js'
import { knownFlagNames } from '../../src/member/configuration/etcd-flags.js'
import { variableOf } from '../../src/member/configuration/settings/settings.js'
import { combinations, type FlagSet, probeValues, unusualSets } from './flag-set-samples.js'

export type Reader = typeof readInvocation

/** The values of a configuration by path, such as `backups.keep`. Null is an absent value. */
type Meaning = Record<string, unknown>

/** The first one of a release is the empty set. The others list only what differs from it. */
export interface RecordedSet extends FlagSet {
  readonly means: Meaning
}

const pathOf = (release: string) => join(import.meta.dirname, 'flag-sets', `${release}.jsonl`)

export function recordedFlagSets(release: string): RecordedSet[] {
  const lines = readFileSync(pathOf(release), 'utf8').trimEnd().split('\n')
  return lines.map((line) => JSON.parse(line))
}

/** @throws if the reader rejects the set */
export function interpret(read: Reader, { words = [], environment = {}, file }: FlagSet) {
  const invocation = read({
    words: file === undefined ? words : ['--config-file', 'etcd.yaml', ...words],
    environment,
    readFile: () => file ?? '',
  })
  if (invocation.kind !== 'serve') throw new Error('does not start a server')
  const means: Meaning = Object.fromEntries(leaves(invocation.configuration, []))
  return { means, warnings: invocation.warnings }
}

function leaves(value: unknown, path: readonly string[]): [string, unknown][] {
  if (value === undefined) return []
  if (typeof value === 'object' && value !== null) {
    const entries = Object.entries(value instanceof Set ? [...value] : value)
    return entries.flatMap(([key, each]) => leaves(each, [...path, key]))
  }
  return [[path.join('.'), typeof value === 'string' ? value.replace(process.cwd(), '.') : value]]
}

/** Writes `flag-sets/RELEASE.jsonl`: the samples that the release accepts, one per line. */
export function recordFlagSets(release: string, checkout: string): void {
  const source = ['cli/parsing/command-line.ts', 'server/configuration/invocation.ts']
    .map((path) => join(checkout, 'src', path))
    .find(existsSync)
  if (source === undefined) throw new Error(`cannot find the configuration reader in ${checkout}`)
  const read: Reader = createRequire(import.meta.url)(source).readInvocation
  const defaults = interpret(read, {}).means
  const record = (set: FlagSet): RecordedSet[] => {
    try {
      const { means } = interpret(read, set)
      const changed = Object.keys({ ...defaults, ...means }).filter(
        (at) => means[at] !== defaults[at],
      )
      return [{ ...set, means: Object.fromEntries(changed.map((at) => [at, means[at] ?? null])) }]
    } catch {
      return []
    }
  }
  const effective: Record<string, string>[] = []
  const ignored: Record<string, string> = {}
  for (const name of knownFlagNames) {
    const accepted = probeValues.flatMap((value) =>
      record({ words: [`--${name}=${value}`] }).map(({ means }) => ({ value, means })),
    )
    const probe = accepted.find(({ means }) => Object.keys(means).length > 0)
    if (probe !== undefined) effective.push({ [name]: probe.value })
    // Flags that take any value and change nothing share one set.
    else if (accepted.length === probeValues.length) ignored[name] = '20'
    else if (accepted[0] !== undefined) effective.push({ [name]: accepted[0].value })
  }
  const together = Object.entries(ignored).filter(([name]) => !name.startsWith('experimental-'))
  const samples = [...effective, Object.fromEntries(together), ...combinations].flatMap(
    (values) => {
      const forms = formsOf(values)
      // A release skips variables that it does not know, so the flags decide what it supports.
      return record(forms[0]).length > 0 ? forms : []
    },
  )
  const sets = [{ means: defaults }, ...[...samples, ...unusualSets].flatMap(record)]
  mkdirSync(dirname(pathOf(release)), { recursive: true })
  writeFileSync(pathOf(release), sets.map((set) => `${JSON.stringify(set)}\n`).join(''))
}

function formsOf(values: Readonly<Record<string, string>>): [FlagSet, FlagSet, FlagSet] {
  const entries = Object.entries(values)
  return [
    { words: entries.map(([name, value]) => `--${name}=${value}`) },
    { environment: Object.fromEntries(entries.map(([name, value]) => [variableOf(name), value])) },
    { file: entries.map(([name, value]) => `${name}: ${value}\n`).join('') },
  ]
}
