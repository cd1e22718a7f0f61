// A .env or .properties file has no types, so the schemas decide whether `10115` is a string.

import {
  entriesOf,
  fieldOf,
  isSchemaObject,
  listOf,
  SchemaDocuments,
  type SchemaObject,
} from '../domain/rules/schema-documents.js'
import type { FileEntry } from './file-entry.js'
import type { ImportFile } from './import-file.js'
import { decodeValue, encodeString } from './keys/index.js'
import type { ByteString } from './stored-entry.js'
import type { TransferStore } from './transfer-store.js'
import { decodeUtf8, fromText } from './utf8.js'

/** For each value. Beyond these, the rest of a schema counts as allowing it. */
const maxSteps = 2000
const maxDepth = 100

export interface PrefixDocuments {
  readonly prefix: ByteString
  readonly documents: SchemaDocuments
}

/**
 * Gives each untyped value the one reading that all schemas allow, whatever is stored. If they
 * allow both or neither, it stays as it is.
 * @param local A schema that applies besides the stored ones.
 */
export async function withSchemaTypes(
  store: Pick<TransferStore, 'readRules' | 'readSchema'>,
  file: ImportFile,
  local?: PrefixDocuments,
): Promise<ImportFile> {
  const untyped = file.entries.filter(({ comparedBy }) => comparedBy === 'text')
  if (untyped.length === 0) return file
  const schemas = local ? [local] : []
  for (const { prefix, hasSchema } of await store.readRules()) {
    if (!hasSchema || !untyped.some(({ key }) => key.startsWith(prefix))) continue
    const files = (await store.readSchema(prefix)).map(({ name, json }) => ({
      uri: `bundle:/${name.split('/').map(encodeURIComponent).join('/')}`,
      schema: JSON.parse(json),
    }))
    schemas.push({ prefix, documents: new SchemaDocuments(files) })
  }
  if (schemas.length === 0) return file
  return { ...file, entries: file.entries.map((entry) => typedEntry(entry, schemas)) }
}

function typedEntry(entry: FileEntry, schemas: readonly PrefixDocuments[]): FileEntry {
  const { key, value, comparedBy } = entry
  const stored = comparedBy === 'text' ? decodeUtf8(value) : undefined
  if (stored === undefined) return entry
  const { text } = decodeValue(stored)
  // An export writes null as nothing.
  const json = text === '' ? 'null' : text
  const parsed = decodeValue(json)
  if (parsed.type === 'text' || parsed.type === 'quoted') return entry
  const allowed = (candidate: unknown) =>
    schemas.every(({ prefix, documents }) => {
      const name = key.startsWith(prefix) ? decodeUtf8(key.slice(prefix.length)) : undefined
      return name === undefined || mayAllow(documents, name.split('/'), candidate)
    })
  const isString = allowed(text)
  if (isString === allowed(parsed.value)) return entry
  return { ...entry, value: fromText(isString ? encodeString(text) : json), comparedBy: 'value' }
}

/** Judges only by types and listed values. A condition allows what either of its branches does. */
function mayAllow(documents: SchemaDocuments, names: readonly string[], value: unknown): boolean {
  let steps = 0
  const visit = (schema: unknown, at: number, depth: number): boolean => {
    if (!isSchemaObject(schema)) return schema !== false
    if (++steps > maxSteps || depth > maxDepth) return true
    const allows = (inner: unknown) => visit(inner, at, depth + 1)
    const name = names[at]
    const fits =
      name === undefined
        ? fitsValue(schema, value)
        : fitsType(schema, {}) &&
          propertySchemas(schema, name).every((inner) => visit(inner, at + 1, depth + 1))
    return (
      fits &&
      [documents.referencedBy(schema), ...listOf(schema.allOf)].every(allows) &&
      [schema.anyOf, schema.oneOf].every((list) => !Array.isArray(list) || list.some(allows)) &&
      (schema.if === undefined || [schema.then, schema.else].some(allows))
    )
  }
  return visit(documents.root, 0, 0)
}

function fitsValue(schema: SchemaObject, value: unknown): boolean {
  const equals = (listed: unknown) =>
    typeOf(listed) === typeOf(value) && (typeof value === 'object' || listed === value)
  return (
    fitsType(schema, value) &&
    (!('const' in schema) || equals(schema.const)) &&
    (!Array.isArray(schema.enum) || schema.enum.some(equals))
  )
}

function fitsType({ type, nullable }: SchemaObject, value: unknown): boolean {
  if (type === undefined || (nullable === true && value === null)) return true
  const types = [type].flat()
  return types.includes(typeOf(value)) || (types.includes('integer') && Number.isInteger(value))
}

function typeOf(value: unknown): string {
  if (value === null) return 'null'
  return Array.isArray(value) ? 'array' : typeof value
}

function propertySchemas(schema: SchemaObject, name: string): unknown[] {
  const named = fieldOf(schema.properties, name)
  const matching = entriesOf(schema.patternProperties)
    .filter(([pattern]) => matches(pattern, name))
    .map(([, inner]) => inner)
  if (named !== undefined) return [named, ...matching]
  return matching.length > 0 ? matching : [schema.additionalProperties]
}

/** A schema from 0.11.0 may have a pattern that is valid only outside Unicode mode. */
function matches(pattern: string, name: string): boolean {
  for (const flags of ['u', '']) {
    try {
      return new RegExp(pattern, flags).test(name)
    } catch {}
  }
  return false
}
