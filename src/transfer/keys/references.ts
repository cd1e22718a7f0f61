// Expands references to other keys, for `run`, `export` and `client.config`. The result is what
// would be stored if each value were written out, so merging, schemas and limits apply unchanged.

import { decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { type Layer, textOf, visibleNested } from './layered-entries.js'
import {
  type EvaluationOptions,
  Evaluator,
  type Insertions,
  insertedTexts,
} from './reference-evaluation.js'
import { ExpansionError, type Failure, problemsOf } from './reference-problems.js'
import { hasJsonStrings, replaceStrings } from './reference-syntax.js'
import { Targets } from './reference-targets.js'

export interface ExpandOptions extends EvaluationOptions {
  /**
   * Returns the values that the consumer's merge leaves. A bad reference elsewhere is
   * overridden, and so no problem. The default is the merge of nested objects.
   */
  readonly visible?: ((layers: readonly Layer[]) => readonly Layer[]) | undefined
}

export interface Expansion {
  /** The same keys in the same order. */
  readonly layers: readonly Layer[]
  /** Lists the texts inserted into a whole key, which a message about it must not quote. */
  readonly inserted: ReadonlyMap<string, () => string[]>
}

/** A string of a value that has a bad reference, or refers to one that has. */
interface BadString {
  readonly string: string
  readonly failure: Failure
}

/** They are kept until it is known which are overridden. */
const maxBadStrings = 10_000

/** JSON can also spell `$` and `{` as escapes. */
export const mayHaveSyntax = /\$\{|\\u00(?:24|7b)/i

/**
 * Names are those of the variables that `run` would make of the layers.
 * @throws ExpansionError
 */
export function expandReferences(layers: readonly Layer[], options: ExpandOptions): Expansion {
  const evaluator = new Evaluator(new Targets(layers, options), options)
  const bad: BadString[] = []
  const onFailure = (failure: Failure, string: string): void => {
    if (bad.push({ string, failure }) > maxBadStrings) throw errorOf(bad)
  }
  const inserted = new Map<string, () => string[]>()
  const expanded = layers.map(({ prefix, entries }, layer) => ({
    prefix,
    entries: entries.map((entry) => {
      const stored = mayHaveSyntax.test(entry[1]) ? decodeUtf8(entry[1]) : undefined
      if (stored === undefined) return entry
      const site = { key: prefix + textOf(entry[0]), stored, layer, scope: layers.length }
      const insertions: Insertions = new Set()
      inserted.set(site.key, () => insertedTexts(insertions))
      return [entry[0], fromText(evaluator.expand(site, insertions, onFailure))] as const
    }),
  }))
  const relevant = bad.length === 0 ? [] : inUse(bad, expanded, options)
  if (relevant.length > 0) throw errorOf(relevant)
  return { layers: expanded, inserted }
}

function errorOf(bad: readonly BadString[]): ExpansionError {
  return new ExpansionError(problemsOf(bad.map(({ failure }) => failure)))
}

/** Merges after the expansion, as a reference that has become an object overrides less. */
function inUse(bad: BadString[], expanded: readonly Layer[], options: ExpandOptions): BadString[] {
  const visible = options.visible?.(expanded) ?? visibleNested(expanded, options.isTyped)
  const overridden = new Set(bad.map(({ string }) => string))
  const see = (string: string): string => {
    overridden.delete(string)
    return string
  }
  for (const [, bytes] of visible.flatMap(({ entries }) => entries)) {
    const value = decodeUtf8(bytes) ?? ''
    if (hasJsonStrings(value)) replaceStrings(value, see)
    else see(value)
  }
  return bad.filter(({ string }) => !overridden.has(string))
}
