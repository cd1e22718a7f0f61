import { isUtf8 } from 'node:buffer'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { decodeValue, valueTypes } from '../../../transfer/keys/index.js'
import type { KeyValue } from '../../../wire/index.js'

const knownTypes: readonly string[] = [...valueTypes, 'binary']

/** Reads `ls --type`. */
export function typeFilterOf(list: string | undefined): ((kv: KeyValue) => boolean) | undefined {
  if (list === undefined) return undefined
  const types = list.split(',')
  const unknown = types.find((type) => !knownTypes.includes(type))
  if (unknown !== undefined) {
    throw configurationError(
      `--type: must be among ${knownTypes.join(', ')}, not ${quote(unknown)}`,
    )
  }
  return ({ value }) =>
    types.includes(isUtf8(value) ? decodeValue(value.toString()).type : 'binary')
}
