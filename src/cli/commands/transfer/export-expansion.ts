// `export --expand`.

import { maskSecrets } from '../../../domain/keys/secrets.js'
import { fromText } from '../../../transfer/index.js'
import { type ExpandOptions, expandReferences, type Layer } from '../../../transfer/keys/index.js'
import { checkHeld, maxHeldMiB } from './export-format.js'

/** @throws ExpansionError, or an error about the size of the result */
export function expandForExport(
  written: readonly Layer[],
  options: Omit<ExpandOptions, 'maxInsertedMiB'>,
): readonly Layer[] {
  const { layers } = expandReferences(written, { ...options, maxInsertedMiB: maxHeldMiB })
  const all = layers.flatMap(({ entries }) => entries)
  checkHeld(
    all.length,
    all.reduce((bytes, [key, value]) => bytes + key.length + value.length, 0),
  )
  if (!options.masksSecrets) return layers
  return layers.map(({ prefix, entries }) => ({
    prefix,
    entries: entries.map(([key, value]) => [
      key,
      maskSecrets(fromText(prefix) + key, value) ?? value,
    ]),
  }))
}
