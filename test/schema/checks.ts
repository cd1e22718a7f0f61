import type { SchemaCheck } from '../../src/domain/rules/schema-checker.js'

/** A check of `values`, whose keys are relative to the prefix, against a schema of one file. */
export function checkOf(
  schema: unknown,
  values: Record<string, string> = {},
  prefix = 'p/',
): SchemaCheck {
  const json = typeof schema === 'string' ? schema : JSON.stringify(schema)
  const settings = Object.entries(values).map(([key, value]) => ({ key: prefix + key, value }))
  return { prefix, schema: { files: [{ name: 's.json', json }] }, schemaDigest: json, settings }
}
