import type { SchemaBundle } from './schema-bundle.js'

/** The size of the names and contents of a schema's files, or 0 without a schema. */
export function schemaBytesOf(schema: SchemaBundle | undefined): number {
  const sizes = schema?.files.map(({ name, json }) => Buffer.byteLength(name + json)) ?? []
  return sizes.reduce((sum, size) => sum + size, 0)
}
