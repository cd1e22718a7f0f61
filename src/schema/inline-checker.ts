import type { ValidateFunction } from 'ajv'
import type { Claimant } from '../base/budgets/fair-budget.js'
import { abridge, escapeControls } from '../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../base/errors/errors.js'
import type {
  SchemaCheck,
  SchemaChecker,
  SchemaRecheck,
  SchemaVerdict,
} from '../domain/rules/schema-checker.js'
import { checkFailure } from './check-failure.js'
import { CompiledSchemas } from './compiled-schemas.js'
import { type HeapRoom, KeptSettings, unlimitedRoom } from './kept-settings.js'
import { findViolations } from './schema-check.js'
import type { SettingsTree } from './settings-tree.js'

const maxRuleProblems = 3

type Request = SchemaCheck | SchemaRecheck

/** Checks on the calling thread, with no time limit, timer or I/O. For workers and simulations. */
export function inlineChecker(room: HeapRoom = unlimitedRoom): SchemaChecker {
  const compiled = new CompiledSchemas(room)
  const kept = new KeptSettings(room)
  let isClosed = false

  async function run<Verdict>(
    request: Request,
    { signal }: Claimant,
    judge: (validate: ValidateFunction) => Verdict,
  ): Promise<Verdict> {
    const validate = await compiled.validatorOf(request, kept.heapBytes).catch(rejectRule)
    if (isClosed) throw new MetastoreError('server-stopped')
    if (signal?.aborted) throw signal.reason
    try {
      return judge(validate)
    } catch (error) {
      throw checkFailure(request, printable(messageOf(error)))
    }
  }

  return {
    check: (request, claimant = {}) =>
      run(request, claimant, (validate) => verdictOf(validate, kept.read(request), request)),
    recheck: (request, claimant = {}) =>
      run(request, claimant, (validate) => {
        const tree = kept.edit(request)
        return tree && verdictOf(validate, tree, request)
      }),
    async close() {
      isClosed = true
    },
  }
}

function verdictOf(
  validate: ValidateFunction,
  tree: SettingsTree,
  { schema, written }: Request,
): SchemaVerdict {
  const { violations, count } = findViolations(validate, tree, { expands: schema.expands, written })
  // Ajv's messages repeat patterns and other text of the schema.
  const listed = violations.map((each) => ({ ...each, message: printable(each.message) }))
  return { violations: listed, count }
}

function rejectRule(error: unknown): never {
  const problems = messageOf(error).split('\n  ', maxRuleProblems).map(printable)
  throw new MetastoreError('invalid-rule', `invalid rule: ${problems.join('; ')}`)
}

function printable(message: string): string {
  return abridge(escapeControls(message))
}
