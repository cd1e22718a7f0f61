import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { UnreadableValueError } from '../../client/values.js'
import { ExpansionError, expandReferences, type Layer } from '../../transfer/keys/index.js'
import type { Setting } from './config-tree.js'

const maxInsertedMiB = 16

/**
 * Returns the settings of each prefix with their references expanded.
 * @throws UnreadableValueError for a key with a bad reference
 */
export function expandedSettings(layers: readonly Setting[][], revision: number): Setting[][] {
  const written = layers.map((settings) => ({
    prefix: settings[0]?.key.slice(0, settings[0].key.length - settings[0].name.length) ?? '',
    entries: settings.map(
      ({ name, bytes }) => [toByteString(Buffer.from(name)), toByteString(bytes)] as const,
    ),
  }))
  const expansion = expand(written, revision)
  return layers.map((settings, layer) =>
    settings.map((setting, at) => {
      const entry = expansion.layers[layer]?.entries[at]
      if (entry === undefined || entry === written[layer]?.entries[at]) return setting
      const inserted = expansion.inserted.get(setting.key)
      return { ...setting, bytes: fromByteString(entry[1]), primitive: undefined, inserted }
    }),
  )
}

function expand(layers: readonly Layer[], revision: number): ReturnType<typeof expandReferences> {
  try {
    return expandReferences(layers, { isTyped: true, maxInsertedMiB })
  } catch (error) {
    if (!(error instanceof ExpansionError)) throw error
    throw new UnreadableValueError(error.key, revision, error.reason)
  }
}
