import { hasCode, MetastoreError } from '../../../base/errors/errors.js'

/** Rethrows the error of one atomic write, and adds the outcome if a prefix's rule rejected it. */
export function explainRuleRejection(error: unknown): never {
  if (!hasCode(error, 'schema-violation', 'schema-check-failed', 'prefix-quota-exceeded'))
    throw error
  throw new MetastoreError(error.code, `${error.message}\nnothing was changed`, { cause: error })
}
