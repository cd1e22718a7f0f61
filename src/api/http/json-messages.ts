import { TextDecoder } from 'node:util'
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescMethod,
  type FileRegistry,
  fromBinary,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { descriptors } from './generated/descriptors.js'
import { type ElementLimit, fieldsByName, parseMessage } from './json-parser.js'

/** How bytes fields appear in JSON: `base64` (the protobuf mapping) or UTF-8 `text`. */
export type BytesForm = 'base64' | 'text'

/** Converts between JSON and protobuf using the proto descriptors. */
export class JsonMessages {
  readonly #registry: FileRegistry = createFileRegistry(
    fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')),
  )

  /** Looks up a method by gRPC path, such as `/etcdserverpb.KV/Put`. */
  method(path: string): DescMethod | undefined {
    const [, service = '', name = ''] = path.split('/')
    return this.#registry.getService(service)?.methods.find((method) => method.name === name)
  }

  /** @throws Error if the JSON does not match the message type */
  encode(type: DescMessage, text: string, form: BytesForm, limit: ElementLimit): Uint8Array {
    const json = parseMessage(type, text, limit)
    const value = form === 'text' ? mapBytes(type, json, toBase64) : json
    return toBinary(type, fromJson(type, value, { ignoreUnknownFields: true }))
  }

  decode(type: DescMessage, bytes: Uint8Array, form: BytesForm): JsonValue {
    const json = toJson(type, fromBinary(type, bytes), { useProtoFieldName: true })
    return form === 'text' ? mapBytes(type, json, toText) : json
  }
}

/**
 * Converts text to base64. Binary data arrives as `{ "base64": "…" }`, as produced by
 * {@link toText}.
 */
function toBase64(value: JsonValue): JsonValue {
  if (typeof value === 'string') return Buffer.from(value).toString('base64')
  const isBytes = typeof value === 'object' && value !== null && 'base64' in value
  return isBytes ? (value.base64 ?? null) : value
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

function toText(base64: JsonValue): JsonValue {
  try {
    return decoder.decode(Buffer.from(String(base64), 'base64'))
  } catch {
    return { base64 }
  }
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
