import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type {
  SchemaCheck,
  SchemaChecker,
  SchemaRecheck,
  SchemaVerdict,
} from '../../domain/rules/schema-checker.js'
import {
  planWrite,
  type Rule,
  readSettingChanges,
  readSettings,
  requireCheckable,
  type WritePlan,
} from '../mvcc/index.js'
import type { Steps } from '../mvcc/steps.js'

/** The keys of a larger write are not worth remembering. */
const maxRememberedEdits = 128

/** What the checker may still have: the settings at `revision`, with other values for `keys`. */
interface LastCheck {
  readonly id: number
  readonly revision: number
  readonly keys: readonly ByteString[]
}

export interface PlannedCheck {
  readonly rule: Rule
  /** The settings as the write would leave them. */
  readonly request: SchemaCheck | SchemaRecheck
  readonly remembered: LastCheck | undefined
}

export interface PlannedChecks {
  readonly plan: WritePlan
  readonly checks: readonly PlannedCheck[]
}

/** Checks the settings that writes edit, and reads only what has changed since a prefix's last check. */
export class SettingsChecks {
  /** A change of the rule and an installed snapshot both replace the key. */
  readonly #last = new WeakMap<Rule, LastCheck>()
  #lastId = 0;

  /**
   * Plans a write and reads the settings that it edits, both at one revision.
   * @throws MetastoreError `schema-check-failed`, and the errors of {@link planWrite}
   */
  *plan(
    [reader, readable, write]: Parameters<typeof planWrite>,
    readsAll: boolean,
  ): Steps<PlannedChecks> {
    const plan = yield* planWrite(reader, readable, write)
    const checks: PlannedCheck[] = []
    for (const { rule, edits } of plan.schemas) {
      const { prefix, schema, schemaDigest } = rule
      if (schema === undefined) continue
      const id = ++this.#lastId
      const common = { prefix, schema, schemaDigest, id }
      const remembered =
        edits.size > maxRememberedEdits
          ? undefined
          : { id, revision: plan.revision, keys: [...edits.keys()] }
      const last = readsAll ? undefined : this.#last.get(rule)
      const changes = last && (yield* readSettingChanges(reader, readable, { prefix, ...last }))
      if (last !== undefined && changes !== undefined) {
        const request = { ...common, baseId: last.id, edits: new Map([...changes, ...edits]) }
        checks.push({ rule, request, remembered })
        continue
      }
      const stored = yield* readSettings(reader, readable, prefix)
      const settings = stored.filter(({ key }) => !edits.has(key))
      for (const [key, value] of edits) if (value !== undefined) settings.push({ key, value })
      const bytes = settings.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
      requireCheckable(prefix, settings.length, bytes)
      checks.push({ rule, request: { ...common, settings }, remembered })
    }
    return { plan, checks }
  }

  /**
   * Returns undefined if the checker lacks the earlier settings, so that a plan must read all.
   * @throws the errors of {@link SchemaChecker.check}
   */
  async run(
    checker: SchemaChecker,
    { rule, request, remembered }: PlannedCheck,
    signal: CancelSignal | undefined,
  ): Promise<SchemaVerdict | undefined> {
    this.#last.delete(rule)
    const verdict = await ('baseId' in request
      ? checker.recheck(request, signal)
      : checker.check(request, signal))
    if (verdict !== undefined && remembered !== undefined) this.#last.set(rule, remembered)
    return verdict
  }
}
