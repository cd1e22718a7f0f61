import { type Claimant, FairBudget } from '../../base/budgets/fair-budget.js'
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
import { leasedSettingError } from './rule-errors.js'

/** The keys of a larger write are not worth remembering. */
const maxRememberedEdits = 128
/** Each prefix may hold this much for a check without waiting. */
const freeBytes = 16 * 1024
/** The strings and the object of a setting. */
const overheadBytes = 96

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

export interface PlanOptions {
  /** The checker lacks the settings of an earlier check. */
  readonly readsAll: boolean
  /** An earlier plan of the write, whose checks have passed. Those that still hold are not repeated. */
  readonly passed: WritePlan | undefined
}

/** Checks the settings that writes edit, and reads only what has changed since a prefix's last check. */
export class SettingsChecks {
  /** A change of the rule and an installed snapshot both replace the key. */
  readonly #last = new WeakMap<Rule, LastCheck>()
  readonly #held: FairBudget
  #lastId = 0

  /** `capacityBytes` bounds the settings that have been read and wait for a verdict. */
  constructor(capacityBytes: number) {
    this.#held = new FairBudget(capacityBytes)
  }

  /**
   * Charges the settings that `read` returns until they are disposed of. If there is no room, it
   * drops them, waits and reads again.
   * @throws the errors of `read` and {@link FairBudget.acquire}
   */
  async hold<Read extends { readonly checks: readonly Pick<PlannedCheck, 'request'>[] }>(
    read: () => Read | Promise<Read>,
    claimant: Claimant,
  ): Promise<Read & Disposable> {
    let first: Read | undefined = await read()
    const bytes = first.checks.reduce((sum, { request }) => sum + bytesOf(request), 0)
    using held = new DisposableStack()
    if (bytes > freeBytes) {
      const turn = this.#held.acquire(bytes, claimant)
      if (turn !== undefined) first = undefined
      await turn
      held.defer(() => this.#held.release(bytes))
    }
    const result = first ?? (await read())
    const owned = held.move()
    return { ...result, [Symbol.dispose]: () => owned.dispose() }
  }

  /**
   * Plans a write and reads the settings that it edits, both at one revision.
   * @throws MetastoreError `schema-violation` for a leased setting, `schema-check-failed`, and the
   * errors of {@link planWrite}
   */
  *plan(
    [reader, readable, write]: Parameters<typeof planWrite>,
    { readsAll, passed }: PlanOptions,
  ): Steps<PlannedChecks> {
    const plan = yield* planWrite(reader, readable, write)
    if (plan.leasedSetting !== undefined) throw leasedSettingError(plan.leasedSetting)
    const checks: PlannedCheck[] = []
    for (const { rule, edits } of plan.schemas) {
      const { prefix, schema, schemaDigest } = rule
      if (schema === undefined) continue
      if (passed !== undefined && hasEdits(passed, rule, edits)) {
        const since = { prefix, revision: passed.revision, keys: [] }
        if ((yield* readSettingChanges(reader, readable, since))?.size === 0) continue
      }
      const id = ++this.#lastId
      const written = [...edits.keys()]
      const common = { prefix, schema, schemaDigest, id, written }
      const remembered =
        edits.size > maxRememberedEdits ? undefined : { id, revision: plan.revision, keys: written }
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
    claimant: Claimant,
  ): Promise<SchemaVerdict | undefined> {
    this.#last.delete(rule)
    const verdict = await ('baseId' in request
      ? checker.recheck(request, claimant)
      : checker.check(request, claimant))
    if (verdict !== undefined && remembered !== undefined) this.#last.set(rule, remembered)
    return verdict
  }
}

function hasEdits(plan: WritePlan, rule: Rule, edits: SchemaRecheck['edits']): boolean {
  const planned = plan.schemas.find((each) => each.rule === rule)?.edits
  if (planned?.size !== edits.size) return false
  return edits.entries().every(([key, value]) => planned.has(key) && planned.get(key) === value)
}

function bytesOf(request: PlannedCheck['request']): number {
  let bytes = 0
  if ('baseId' in request) {
    for (const [key, value = ''] of request.edits)
      bytes += overheadBytes + key.length + value.length
  } else {
    for (const { key, value } of request.settings)
      bytes += overheadBytes + key.length + value.length
  }
  return bytes
}
