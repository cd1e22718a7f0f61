// Expands references to other keys, for `run`, `export` and `client.config`. The result is what
// would be stored if each value were written out, so merging, schemas and limits apply unchanged.

import { decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { looksSecret, secretMask, secretsIn } from '../../domain/keys/secrets.js'
import { isJson, untypedText } from './flat-settings.js'
import { describeProblems, type KeyProblem } from './key-problems.js'
import { type Layer, textOf, visibleNested } from './layered-entries.js'
import { loneReference, type Reference, replaceReferences } from './reference-syntax.js'
import {
  type Target,
  type TargetFault,
  type TargetOptions,
  targetsOf,
} from './reference-targets.js'

export interface ExpandOptions extends TargetOptions {
  /**
   * Returns the values that the consumer's merge leaves. A bad reference elsewhere is
   * overridden, and so no problem. The default is the merge of nested objects.
   */
  readonly visible?: ((layers: readonly Layer[]) => readonly Layer[]) | undefined
  /** Bounds the text that all references insert together. */
  readonly maxInsertedMiB: number
}

export interface Expansion {
  /** The same keys in the same order. */
  readonly layers: readonly Layer[]
  /** The texts inserted into each whole key, which a message about it must not quote. */
  readonly inserted: ReadonlyMap<string, ReadonlySet<string>>
}

/** Quotes no value. `key` and `reason` are those of the likeliest cause. */
export class ExpansionError extends Error {
  /** Includes the prefix. */
  readonly key: string
  readonly reason: string

  constructor(problems: readonly KeyProblem[]) {
    super(`cannot expand ${describeProblems(problems)}`)
    this.key = problems[0]?.keys[0] ?? ''
    this.reason = problems[0]?.reason ?? ''
  }
}

type Fault = TargetFault | 'nested'

const faults: Record<Fault, string> = {
  unknown: `is not the variable name of any key; add the key, or write "$\${" for a literal "\${"`,
  ambiguous: 'is the variable name of several keys; rename one of them',
  binary: 'refers to a value that is not UTF-8 text',
  nested: 'has a reference in its default; use plain text there',
  chained: 'refers to itself or another value with references; refer only to plain values',
}

interface Failure {
  readonly layer: number
  readonly key: string
  readonly value: string
  readonly reference: Reference
  readonly fault: Fault
}

/** JSON can also spell `$` and `{` as escapes. */
const mayHaveSyntax = /\$\{|\\u00(?:24|7b)/i

/**
 * Names are those of the variables that `run` would make of the layers.
 * @throws ExpansionError
 */
export function expandReferences(layers: readonly Layer[], options: ExpandOptions): Expansion {
  let lookUp: ReturnType<typeof targetsOf> | undefined
  let room = options.maxInsertedMiB * 1024 ** 2
  const resolve = ({ name, fallback, isNested }: Reference): Target | Fault => {
    if (isNested) return 'nested'
    lookUp ??= targetsOf(layers, options)
    const target = lookUp(name)
    const isUnset = target === 'unknown' || (typeof target !== 'string' && target.text === '')
    if (fallback === undefined || !isUnset) return target
    const text = options.masksSecrets && looksSecret(name) ? secretMask : fallback
    return { text, stored: text, bytes: 0 }
  }
  const failed: Failure[] = []
  const inserted = new Map<string, Set<string>>()
  const expand = (layer: number, key: string, value: string): string => {
    const texts = new Set<string>()
    inserted.set(key, texts)
    const text = replaceReferences(value, options.names, (reference) => {
      const target = resolve(reference)
      if (typeof target === 'string') {
        failed.push({ layer, key, value, reference, fault: target })
        return reference.written
      }
      room -= target.bytes
      if (room < 0) {
        const reason = `references insert more than ${options.maxInsertedMiB} MiB in total`
        throw new ExpansionError([{ keys: [key], reason }])
      }
      texts.add(target.text)
      return target.text
    })
    if (!options.isTyped || text === value || isJson(value)) return text
    // Text stays a string, even if it now looks like JSON. Only a lone reference takes on a type.
    const lone = loneReference(value, options.names)
    const target = lone && resolve(lone)
    return (typeof target === 'object' ? target.stored : undefined) ?? JSON.stringify(text)
  }
  const expanded = layers.map(({ prefix, entries }, layer) => ({
    prefix,
    entries: entries.map((entry) => {
      const value = mayHaveSyntax.test(entry[1]) ? decodeUtf8(entry[1]) : undefined
      if (value === undefined) return entry
      return [entry[0], fromText(expand(layer, prefix + textOf(entry[0]), value))] as const
    }),
  }))
  // A reference that has become an object merges with the keys that it seemed to override.
  const inUse = referencesInUse(failed.length === 0 ? [] : [layers, expanded], options)
  const relevant = failed.filter(({ reference }) => inUse.has(reference.written))
  if (relevant.length > 0) throw new ExpansionError(problemsOf(relevant))
  return { layers: expanded, inserted }
}

/** Returns one problem per key, with the likeliest cause first. */
function problemsOf(failures: Failure[]): KeyProblem[] {
  // A chain is often the effect of another problem, such as a new password with "${" in it.
  const rank = ({ fault }: Failure): number => Number(fault === 'chained')
  const problems = new Map<string, KeyProblem>()
  for (const failure of failures.sort((a, b) => rank(a) - rank(b) || b.layer - a.layer)) {
    const { key } = failure
    if (!problems.has(key)) problems.set(key, { keys: [key], reason: reasonOf(failure) })
  }
  return [...problems.values()]
}

function reasonOf({ reference, fault, key, value }: Failure): string {
  // In a password, what looks like a name may be a part of the password.
  const isHidden = secretsIn(key, value).some(
    (secret) => secret.includes(reference.written) && untypedText(secret) !== reference.written,
  )
  return `${isHidden ? 'a reference' : `\${${excerpt(reference.name)}}`} ${faults[fault]}`
}

function referencesInUse(versions: (readonly Layer[])[], options: ExpandOptions): Set<string> {
  const visible = versions.flatMap(
    (layers) => options.visible?.(layers) ?? visibleNested(layers, options.isTyped),
  )
  const found = new Set<string>()
  for (const [, value] of visible.flatMap(({ entries }) => entries)) {
    replaceReferences(decodeUtf8(value) ?? '', options.names, ({ written }) => {
      found.add(written)
      return ''
    })
  }
  return found
}
