import type { ValidateFunction } from 'ajv'
import { abridge, escapeControls } from '../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../base/errors/errors.js'
import type { SchemaCheck, SchemaChecker } from '../domain/rules/schema-checker.js'
import { compileBundle } from './bundle.js'
import { checkFailure } from './check-failure.js'
import { findViolations } from './schema-check.js'

const maxCompiled = 32

/** Checks on the calling thread, with no time limit, timer or I/O. For workers and simulations. */
export function inlineChecker(): SchemaChecker {
  /** By digest, least recently used first. */
  const compiled = new Map<string, ValidateFunction>()
  let isClosed = false

  async function validatorOf({ schema, schemaDigest }: SchemaCheck): Promise<ValidateFunction> {
    const validate = compiled.get(schemaDigest) ?? (await compileBundle(schema).catch(rejectRule))
    compiled.delete(schemaDigest)
    compiled.set(schemaDigest, validate)
    const [oldest = ''] = compiled.keys()
    if (compiled.size > maxCompiled) compiled.delete(oldest)
    return validate
  }

  return {
    async check(request, signal) {
      const validate = await validatorOf(request)
      if (isClosed) throw new MetastoreError('server-stopped')
      if (signal?.aborted) throw signal.reason
      try {
        const { violations, count } = findViolations(validate, request.prefix, request.settings)
        // Ajv's messages repeat patterns and other text of the schema.
        const listed = violations.map((each) => ({ ...each, message: printable(each.message) }))
        return { violations: listed, count }
      } catch (error) {
        throw checkFailure(request, printable(messageOf(error)))
      }
    },
    async close() {
      isClosed = true
    },
  }
}

function rejectRule(error: unknown): never {
  throw new MetastoreError('invalid-rule', `invalid rule: ${printable(messageOf(error))}`)
}

function printable(message: string): string {
  return abridge(escapeControls(message))
}
