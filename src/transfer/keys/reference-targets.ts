// Finds what the name in a reference stands for: the variable that `run` would set.

import { decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { maskSecrets, secretMask } from '../../domain/keys/secrets.js'
import { type FlatOptions, isJson } from './flat-settings.js'
import { type Layer, mergeFlat, textOf } from './layered-entries.js'
import { replaceReferences } from './reference-syntax.js'
import { settingId, variablesOf } from './variables.js'

export interface TargetOptions extends FlatOptions {
  /** Inserts a mask in place of what looks like a secret. */
  readonly masksSecrets?: boolean
}

export interface Target {
  /** The text of its variable. */
  readonly text: string
  /** The value with its JSON quotes, unless the variable is only a part of one. */
  readonly stored: string | undefined
  /** The size of the unmasked text. */
  readonly bytes: number
}

export type TargetFault = 'unknown' | 'ambiguous' | 'binary' | 'chained'

interface Source {
  /** Undefined for binary data. */
  readonly stored: string | undefined
  readonly text: string
  readonly isWhole: boolean
  readonly isMasked: boolean
}

/** Keys that have no variable name, or share one, matter only to a reference that needs them. */
export function targetsOf(
  layers: readonly Layer[],
  options: TargetOptions,
): (name: string) => Target | TargetFault {
  const { names, masksSecrets } = options
  const idOf = (name: string): string => (names === 'dotnet' ? settingId(name, names) : name)
  const textsOf = (key: string, stored: string) =>
    new Map(variablesOf([[key, stored]], options).variables.map(({ name, text }) => [name, text]))
  const sources = new Map<string, Source | 'ambiguous'>()
  const merged = mergeFlat(layers, options, (key) => settingId(key, names))
  for (const [at, { prefix, entries }] of merged.entries()) {
    const own = new Set<string>()
    const unmerged = new Map(layers[at]?.entries)
    for (const [bytes, value] of entries) {
      const [key, stored] = [textOf(bytes), decodeUtf8(value)]
      // Any prefix may have contributed to a merged value.
      const origins = unmerged.get(bytes) === value ? [{ prefix }] : layers
      const mask = (text: string, origin: Pick<Layer, 'prefix'>): string =>
        maskSecrets(origin.prefix + key, text) ?? text
      const texts = textsOf(key, stored ?? '')
      const shown = masksSecrets ? textsOf(key, origins.reduce(mask, stored ?? '')) : texts
      for (const [name, text] of texts) {
        const id = idOf(name)
        const isMasked = text !== '' && shown.get(name) !== text
        const source = { stored, text, isWhole: id === settingId(key, names), isMasked }
        sources.set(id, own.has(id) ? 'ambiguous' : source)
        own.add(id)
      }
    }
  }
  const known = new Map<string, Target | TargetFault>()
  return (name) => {
    const id = idOf(name)
    const source = sources.get(id) ?? 'unknown'
    if (typeof source === 'string') return source
    const target = known.get(id) ?? targetOf(source, options)
    known.set(id, target)
    return target
  }
}

function targetOf(source: Source, { names }: FlatOptions): Target | TargetFault {
  const { stored } = source
  // A JSON string can spell a lone surrogate.
  if (stored === undefined || /\p{Surrogate}/u.test(source.text)) return 'binary'
  let isChained = false
  const unescaped = (value: string): string =>
    replaceReferences(value, names, () => {
      isChained = true
      return ''
    })
  const text = unescaped(source.text)
  if (isChained) return 'chained'
  const bytes = fromText(text).length
  if (source.isMasked) return { text: secretMask, stored: undefined, bytes }
  return { text, stored: source.isWhole ? withoutPadding(unescaped(stored)) : undefined, bytes }
}

/** The space around a JSON value is not in `bytes`, so copies of it would escape the size limit. */
function withoutPadding(stored: string): string {
  return isJson(stored) ? stored.trim() : stored
}
