// Evaluates references with Compose's operators. Each variable is evaluated once, and an argument
// only if it is used, so the time is linear in the values and the inserted text.

import { fromText } from '../../base/encoding/byte-string.js'
import { looksSecret, maskSecrets, secretMask } from '../../domain/keys/secrets.js'
import { isJson, untypedText } from './flat-settings.js'
import { ExpansionError, type Failure, type Fault } from './reference-problems.js'
import {
  hasJsonStrings,
  type Part,
  partsOf,
  type Reference,
  replaceStrings,
} from './reference-syntax.js'
import type { Site, Source, TargetOptions, Targets } from './reference-targets.js'
import { encodeUntyped } from './setting-value.js'

export interface EvaluationOptions extends TargetOptions {
  /** Bounds the text that all references insert together. */
  readonly maxInsertedMiB: number
}

/** Each link of a chain and each nested argument is a level. */
const maxDepth = 64

interface Piece {
  readonly text: string
  /** The value with its type, if the piece is all of another value. */
  readonly stored?: string | undefined
  /** Set if no other value has contributed to the text. */
  readonly isWritten?: boolean
}

/** The variables and the arguments that went into a value. */
export type Insertions = Set<Target | string>

interface Target extends Piece {
  readonly bytes: number
  /** How many levels lie below it, so that the limit does not depend on the order of the keys. */
  readonly height: number
  readonly inserted: Insertions
}

/** The expansion of one value. */
interface Walk {
  readonly site: Site
  readonly inserted: Insertions
  deepest: number
}

/** A place in one string of a value. */
interface Place {
  readonly walk: Walk
  readonly string: string
  readonly depth: number
  readonly outermost?: Reference
}

type OnFailure = (failure: Failure, string: string) => void

export class Evaluator {
  readonly #targets: Targets
  readonly #options: EvaluationOptions
  readonly #known = new Map<Source, Target | Failure | 'cycle'>()
  #room: number

  constructor(targets: Targets, options: EvaluationOptions) {
    this.#targets = targets
    this.#options = options
    this.#room = options.maxInsertedMiB * 1024 ** 2
  }

  /**
   * Returns the value as it would be stored. A string with a bad reference stays as written.
   * @throws ExpansionError at a limit
   */
  expand(site: Site, inserted: Insertions, onFailure: OnFailure): string {
    return this.#value({ site, inserted, deepest: 0 }, 0, onFailure)
  }

  #value(walk: Walk, depth: number, onFailure: OnFailure): string {
    const { stored } = walk.site
    if (hasJsonStrings(stored))
      return replaceStrings(stored, (string) => this.#string(walk, string, depth, onFailure).text)
    const piece = this.#string(walk, stored, depth, onFailure)
    if (!this.#options.isTyped || piece.text === stored) return piece.text
    // Text stays a string, even if it now looks like JSON. Only a lone reference takes on a type.
    return (
      piece.stored ?? (piece.isWritten ? encodeUntyped(piece.text) : JSON.stringify(piece.text))
    )
  }

  #string(walk: Walk, string: string, depth: number, onFailure: OnFailure): Piece {
    const piece = this.#join(partsOf(string, this.#options.names), { walk, string, depth })
    if (!('fault' in piece)) return piece
    onFailure(piece, string)
    return { text: string }
  }

  #join(parts: Iterable<Part>, place: Place): Piece | Failure {
    let joined: Piece | undefined
    for (const part of parts) {
      const piece =
        typeof part === 'string' ? { text: part, isWritten: true } : this.#resolve(part, place)
      if ('fault' in piece) return piece
      const isWritten = joined?.isWritten === true && piece.isWritten === true
      joined = joined === undefined ? piece : { text: joined.text + piece.text, isWritten }
    }
    return joined ?? { text: '', isWritten: true }
  }

  #resolve(reference: Reference, place: Place): Piece | Failure {
    const { name, operator } = reference
    const { walk, string, outermost = reference } = place
    const { site } = walk
    const failure = (fault: Fault): Failure => ({ fault, site, reference, outermost })
    if (reference.fault !== undefined) return failure(reference.fault)
    if (operator === '-' && this.#targets.has(reference.written.slice(2, -1)))
      return failure('dashed')
    const depth = this.#reach(walk, place.depth + 1)
    const source = this.#targets.find(name, site, string)
    const found = typeof source === 'string' ? source : this.#target(source, depth)
    if (typeof found === 'string' && found !== 'unknown' && found !== 'itself')
      return failure(found)
    if (typeof found === 'object' && 'fault' in found) return found
    const target = typeof found === 'object' ? found : undefined
    this.#reach(walk, depth + (target?.height ?? 0))
    const isSet = target !== undefined && (target.text !== '' || !operator.startsWith(':'))
    const inner = { walk, string, depth, outermost }
    if (operator.endsWith('+')) return this.#argument(isSet ? reference.argument() : [], inner)
    if (isSet) return this.#insert(target, walk)
    if (operator.endsWith('?')) return failure(target === undefined ? 'missing' : 'empty')
    if (operator === '') return failure(found === 'itself' ? found : 'unknown')
    const fallback = this.#argument(reference.argument(), inner)
    if ('fault' in fallback || fallback.text === '') return fallback
    return this.#options.masksSecrets && looksSecret(name) ? { text: secretMask } : fallback
  }

  #argument(parts: Iterable<Part>, place: Place): Piece | Failure {
    const piece = this.#join(parts, place)
    if (!('fault' in piece) && piece.isWritten) place.walk.inserted.add(piece.text)
    return piece
  }

  #insert(target: Target, { site, inserted }: Walk): Piece {
    this.#room -= target.bytes
    inserted.add(target)
    if (this.#room >= 0) return target
    const reason = `references insert more than ${this.#options.maxInsertedMiB} MiB in total`
    throw new ExpansionError([{ keys: [site.key], reason }])
  }

  #reach(walk: Walk, depth: number): number {
    walk.deepest = Math.max(walk.deepest, depth)
    if (depth <= maxDepth) return depth
    const reason = `references are chained or nested more than ${maxDepth} levels deep`
    throw new ExpansionError([{ keys: [walk.site.key], reason }])
  }

  #target(source: Source, depth: number): Target | Failure | 'cycle' {
    let target = this.#known.get(source)
    if (target === undefined) {
      // That is what a reference finds while the source is being evaluated.
      this.#known.set(source, 'cycle')
      target = this.#evaluate(source, depth)
      this.#known.set(source, target)
    }
    return target
  }

  #evaluate(source: Source, depth: number): Target | Failure {
    const walk: Walk = { site: source, inserted: new Set(), deepest: depth }
    let failure: Failure | undefined
    const onFailure = (each: Failure): void => {
      failure ??= each
    }
    let { text } = source
    let stored: string | undefined
    if (source.isWhole) {
      stored = this.#value(walk, depth, onFailure)
      if (stored !== source.stored) text = this.#options.isTyped ? untypedText(stored) : stored
    } else text = this.#string(walk, text, depth, onFailure).text
    if (failure !== undefined) return failure
    const { inserted, deepest } = walk
    const bytes = fromText(text).length
    const height = deepest - depth
    if (text !== '' && this.#isSecret(source, text))
      return { bytes, height, inserted, text: secretMask }
    // The space around a JSON value is not in `bytes`, so copies of it would escape the size limit.
    return {
      bytes,
      height,
      inserted,
      text,
      stored: stored && isJson(stored) ? stored.trim() : stored,
    }
  }

  /** A value may look like a secret only once it is expanded. */
  #isSecret(source: Source, text: string): boolean {
    if (!this.#options.masksSecrets) return false
    if (source.isMasked) return true
    return text !== source.text && (maskSecrets(source.name, text) ?? text) !== text
  }
}

/** Returns the inserted texts, including those from further down a chain. */
export function insertedTexts(inserted: Insertions): string[] {
  const all = new Set(inserted)
  for (const each of all) {
    if (typeof each !== 'string') for (const inner of each.inserted) all.add(inner)
  }
  return [...all].map((each) => (typeof each === 'string' ? each : each.text))
}
