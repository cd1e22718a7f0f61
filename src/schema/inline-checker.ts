import { MetastoreError } from '../base/errors/errors.js'
import type { SchemaChecker } from '../domain/rules/schema-checker.js'

/** Checks on the calling thread, with no time limit, timer or I/O. For simulations and tests. */
export function inlineChecker(): SchemaChecker {
  // SKELETON(145, C)
  return {
    check: () => Promise.reject(new MetastoreError('unimplemented')),
    close: () => Promise.resolve(),
  }
}
