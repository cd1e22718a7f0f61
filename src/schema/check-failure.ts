import { fromByteString } from '../base/encoding/bytes.js'
import { quote } from '../base/encoding/quoting.js'
import { MetastoreError } from '../base/errors/errors.js'
import type { SchemaCheck } from '../domain/rules/schema-checker.js'

export function checkFailure(
  { prefix }: Pick<SchemaCheck, 'prefix'>,
  problem: string,
): MetastoreError {
  const name = quote(fromByteString(prefix).toString())
  return new MetastoreError(
    'schema-check-failed',
    `cannot check ${name} against its schema: ${problem}`,
  )
}
