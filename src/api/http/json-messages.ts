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
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { descriptors } from './generated/descriptors.js'
import { type ElementLimit, fieldsByName, parseMessage } from './json-parser.js'

/** How bytes fields appear in JSON: `base64` (the protobuf mapping) or UTF-8 `text`. */
export type BytesForm = 'base64' | 'text'

/** Converts JSON requests to protobuf using the proto descriptors. */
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
