import {
  type DescField,
  type DescMessage,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { type ElementLimit, fieldsByName, parseMessage } from './json-parser.js'

/** How bytes fields appear in JSON: `base64` (the protobuf mapping) or UTF-8 `text`. */
export type BytesForm = 'base64' | 'text'

/**
 * Converts a JSON request to protobuf.
 * @throws Error if the JSON does not match the message type
 */
export function encodeRequest(
  type: DescMessage,
  text: string,
  form: BytesForm,
  limit: ElementLimit,
): Uint8Array {
  const json = parseMessage(type, text, limit)
  const attach = text.length < longValueLength ? undefined : detachLongValues(type, json, form)
  const value = form === 'text' ? mapBytes(type, json, toBase64) : json
  const message = fromJson(type, value, { ignoreUnknownFields: true })
  attach?.(reflect(type, message))
  return toBinary(type, message)
}

/** From this length on, Node decodes base64 several times faster than protobuf-es. */
const longValueLength = 1024

type Attach = (message: ReflectMessage) => void

/**
 * Decodes the long bytes values of `json` and empties them there. Returns a function that sets them
 * in the converted message.
 */
function detachLongValues(type: DescMessage, json: JsonValue, form: BytesForm): Attach | undefined {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) return undefined
  const steps: Attach[] = []
  for (const field of type.fields) {
    const value = json[field.name]
    if (value === undefined) continue
    if (field.fieldKind === 'message') {
      const attach = detachLongValues(field.message, value, form)
      if (attach !== undefined) steps.push((message) => attach(message.get(field)))
    } else if (field.fieldKind === 'list' && field.listKind === 'message' && Array.isArray(value)) {
      for (const [index, element] of value.entries()) {
        const attach = detachLongValues(field.message, element, form)
        if (attach !== undefined)
          steps.push((message) => attach(message.get(field).get(index) as ReflectMessage))
      }
    } else if (field.fieldKind === 'scalar' && field.scalar === ScalarType.BYTES) {
      const bytes = decodeIfLong(value, form)
      if (bytes === undefined) continue
      json[field.name] = ''
      steps.push((message) => message.set(field, bytes))
    }
  }
  if (steps.length === 0) return undefined
  return (message) => {
    for (const step of steps) step(message)
  }
}

function decodeIfLong(value: JsonValue, form: BytesForm): Uint8Array | undefined {
  if (typeof value !== 'string' || value.length < longValueLength) return undefined
  const bytes = Buffer.from(value, form === 'text' ? 'utf8' : 'base64')
  // Node skips invalid characters, so leave everything but standard base64 to protobuf-es.
  if (form === 'base64' && bytes.toString('base64') !== value) return undefined
  // In a test sandbox, a Buffer is not an instance of this realm's Uint8Array.
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Converts text to base64. Binary data arrives as `{ "base64": "…" }`, as in responses. */
function toBase64(value: JsonValue): JsonValue {
  if (typeof value === 'string') return Buffer.from(value).toString('base64')
  const isBytes = typeof value === 'object' && value !== null && 'base64' in value
  return isBytes ? (value.base64 ?? null) : value
}

/** Returns a copy of the message with `change` applied to every bytes field. */
function mapBytes(
  type: DescMessage,
  json: JsonValue,
  change: (value: JsonValue) => JsonValue,
): JsonValue {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) return json
  const fields = fieldsByName(type)
  const changed = Object.entries(json).map(([name, value]) => {
    const changeOne = changeOf(fields.get(name), change)
    return [name, Array.isArray(value) ? value.map(changeOne) : changeOne(value)]
  })
  return Object.fromEntries(changed)
}

function changeOf(field: DescField | undefined, change: (value: JsonValue) => JsonValue) {
  return (value: JsonValue): JsonValue => {
    if (field?.message !== undefined) return mapBytes(field.message, value, change)
    return field?.scalar === ScalarType.BYTES ? change(value) : value
  }
}
