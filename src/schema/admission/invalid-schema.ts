// Says where a schema violates its draft. Ajv's own errors name no file.

import type { Ajv } from 'ajv'
import { excerpt } from '../../base/encoding/quoting.js'
import { ErrorList } from '../error-list.js'
import { type CompiledFile, SchemaGraph } from './schema-graph.js'

/** Describes the first error of the last `ajv.validateSchema`, which got the schema at `pointer`. */
export function describeInvalid(
  ajv: Ajv,
  { file, ambiguous }: Pick<CompiledFile, 'file' | 'ambiguous'>,
  pointer = '',
): string {
  const [error] = ErrorList.from(ajv.errors ?? []).violations
  const path = pointer + (error?.instancePath ?? '')
  const allowed: unknown[] | undefined = error?.params.allowedValues
  const rule = allowed
    ? `must be one of ${allowed.map((each) => JSON.stringify(each)).join(', ')}`
    : error?.message
  const text = ambiguous?.get(path)
  let remedy = ''
  if (path.endsWith('/required')) {
    remedy = '; list the required names beside "properties", as in "required": ["port"]'
  } else if (text !== undefined && allowed === undefined) {
    remedy = `; the unquoted ${excerpt(text)} is read as text, so write true, false or a plain decimal number`
  }
  return `invalid JSON Schema: ${excerpt(`${file}#${path}`)} ${rule}${remedy}`
}

/** Also looks at definitions under names that are no keywords, which only a `$ref` reaches. */
export function findInvalid(ajv: Ajv, documents: readonly CompiledFile[]): string | undefined {
  const graph = new SchemaGraph(documents, ajv.opts.schemaId)
  for (const schema of [...documents.map((each) => each.schema), ...graph.schemas]) {
    const { $schema: _, ...rules } = schema
    if (ajv.validateSchema(rules)) continue
    const { file, pointer } = graph.placeOf(schema)
    return describeInvalid(ajv, documents.find((each) => each.file === file) ?? { file }, pointer)
  }
  return undefined
}
