import { MetastoreError } from '../base/errors/errors.js'
import { quotePrefix } from '../domain/rules/quote-prefix.js'
import type { SchemaCheck } from '../domain/rules/schema-checker.js'

export function checkFailure(
  { prefix }: Pick<SchemaCheck, 'prefix'>,
  problem: string,
): MetastoreError {
  return new MetastoreError(
    'schema-check-failed',
    `cannot check ${quotePrefix(prefix)} against its schema: ${problem}`,
  )
}
