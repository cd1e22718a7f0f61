// Finds what the name in a reference stands for: the variable that `run` would set.

import { decodeUtf8 } from '../../base/encoding/byte-string.js'
import { maskSecrets } from '../../domain/keys/secrets.js'
import type { FlatOptions } from './flat-settings.js'
import { type Layer, mergeFlat, textOf } from './layered-entries.js'
import { keepsSpelling, settingId, textsOfKey, yieldsName } from './variables.js'

export interface TargetOptions extends FlatOptions {
  /** Inserts a mask in place of what looks like a secret. */
  readonly masksSecrets?: boolean
}

/** A value that may have references. */
export interface Site {
  /** Includes the prefix. */
  readonly key: string
  readonly stored: string
  readonly layer: number
  /** How many layers were merged when the value was found. */
  readonly scope: number
}

/** A variable, before it is expanded. */
export interface Source extends Site {
  readonly name: string
  readonly text: string
  /** Otherwise the variable is only a part of the value. */
  readonly isWhole: boolean
  readonly isMasked: boolean
}

type Found = Source | 'ambiguous' | 'binary'

/** Keys that have no variable name, or share one, matter only to a reference that needs them. */
export class Targets {
  readonly #layers: readonly Layer[]
  readonly #options: TargetOptions
  readonly #scopes = new Map<number, Map<string, Found>>()

  constructor(layers: readonly Layer[], options: TargetOptions) {
    this.#layers = layers
    this.#options = options
  }

  /**
   * Looks up a name in `string`, which is all or a part of the site's value. A variable's own name
   * means the value that it overrides.
   */
  find(name: string, site: Site, string: string): Found | 'unknown' | 'itself' {
    const near = this.#inScope(site.scope, name)
    const isOwn =
      typeof near === 'object' && near.key === site.key && (near.isWhole || near.text === string)
    if (isOwn) return this.#inScope(site.layer, name) ?? 'itself'
    return this.#inScope(this.#layers.length, name) ?? 'unknown'
  }

  has(name: string): boolean {
    return this.#inScope(this.#layers.length, name) !== undefined
  }

  #inScope(scope: number, name: string): Found | undefined {
    if (scope === 0) return undefined
    const sources =
      this.#scopes.get(scope) ?? sourcesOf(this.#layers.slice(0, scope), this.#options)
    this.#scopes.set(scope, sources)
    return sources.get(idOf(name, this.#options))
  }
}

function idOf(name: string, { names }: FlatOptions): string {
  return names === 'dotnet' ? settingId(name, names) : name
}

function sourcesOf(layers: readonly Layer[], options: TargetOptions): Map<string, Found> {
  const { names, masksSecrets } = options
  const scope = layers.length
  const sources = new Map<string, Found>()
  const merged = mergeFlat(layers, options, (key) => settingId(key, names))
  for (const [layer, { prefix, entries }] of merged.entries()) {
    const own = new Set<string>()
    const keys = new Set(entries.map(([key]) => key))
    const unmerged = new Map(layers[layer]?.entries)
    for (const [bytes, value] of entries) {
      const key = textOf(bytes)
      const stored = decodeUtf8(value)
      const written = stored ?? ''
      const keyId = settingId(key, names)
      // Any prefix may have contributed to a merged value.
      const origins = unmerged.get(bytes) === value ? [{ prefix }] : layers
      const mask = (text: string, origin: Pick<Layer, 'prefix'>): string =>
        maskSecrets(origin.prefix + key, text) ?? text
      const texts = textsOfKey(key, written, options)
      const shown = masksSecrets ? textsOfKey(key, origins.reduce(mask, written), options) : texts
      for (const [name, text] of texts) {
        const id = yieldsName(key, names, keys) ? key : idOf(name, options)
        const isWhole = idOf(name, options) === keyId
        const isMasked = shown.get(name) !== text
        // A JSON string can spell a lone surrogate.
        const isBinary = stored === undefined || /\p{Surrogate}/u.test(text)
        const source = isBinary
          ? 'binary'
          : { key: prefix + key, stored: written, layer, scope, name, text, isWhole, isMasked }
        sources.set(id, own.has(id) ? 'ambiguous' : source)
        own.add(id)
      }
    }
  }
  // As in `run`, an overridden key's spelling gets the value that overrides it.
  for (const [key] of layers.flatMap(({ entries }) => entries)) {
    const source = keepsSpelling(key, names) && sources.get(settingId(key, names))
    if (source && !sources.has(key)) sources.set(key, source)
  }
  return sources
}
