import { MetastoreError } from '../base/errors/errors.js'
import type { SchemaBundle } from '../domain/rules/schema-checker.js'

/**
 * Reads a JSON or YAML schema and the local files that it refers to, and checks that it compiles.
 * @throws an error that names the file
 */
export function bundleSchemaFile(
  _path: string,
  _warn: (message: string) => void,
): Promise<SchemaBundle> {
  // SKELETON(145, C)
  return Promise.reject(new MetastoreError('unimplemented'))
}
