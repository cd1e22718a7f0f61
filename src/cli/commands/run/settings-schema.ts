import { configurationError } from '../../../base/errors/errors.js'
import { schemaProblems } from '../../../schema/schema-check.js'
import { fromText } from '../../../transfer/index.js'
import { mergeNested } from '../../../transfer/keys/index.js'
import { encodedLayers, type Layer } from './environment.js'

/** Its message can name the fields inside a value, so it is only for the log. */
export class SchemaError extends Error {
  /** Whether the schema is the server's, and not that of `--schema`. */
  readonly isStored: boolean

  constructor(message: string, { isStored = false } = {}) {
    super(message)
    this.isStored = isStored
  }
}

/** Returns a function that throws unless the merged layers match the JSON Schema in a file. */
export async function readSchemaCheck(
  path: string,
  warn: (message: string) => void,
): Promise<(layers: readonly Layer[]) => void> {
  if (path === '') throw configurationError('--schema must not be empty')
  const { compileSchemaFile } = await import('../../../schema/index.js')
  const validate = await compileSchemaFile(path, warn)
  return (layers) => {
    const encoded = encodedLayers(layers)
    const only = encoded.length === 1 ? encoded[0] : undefined
    const prefix = fromText(only?.prefix ?? '')
    const merged = only?.entries ?? mergeNested(encoded, true)
    const entries = merged.map(([key, value]) => ({ key: prefix + key, value }))
    const problems = schemaProblems(validate, prefix, entries)
    if (problems.length === 0) return
    throw new SchemaError(`the keys do not match the schema: ${problems.join('; ')}`)
  }
}
