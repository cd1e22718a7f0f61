import {
  type Command,
  type Compare,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  type PutRequest,
  type RequestOp,
  type RollbackRequest,
  rollbackOf,
  type TxnRequest,
} from '../../../src/wire/index.js'
import {
  describeDeleted,
  describePut,
  describeRange,
  describeRollback,
  describeTxn,
} from './describe.js'
import { containsOf, type ModelEvent, type ModelRange, type ModelValue } from './model-values.js'
import { changeRules, noRules, type Rules, rejectionOf } from './permissions.js'

/** A minimal, immutable model of the store's contents. */
export interface ModelState {
  readonly revision: number
  readonly compacted: number
  readonly values: ReadonlyMap<string, ModelValue>
  /** The granted TTLs, in seconds. */
  readonly leases: ReadonlyMap<bigint, number>
  /** Includes leases that are gone. */
  readonly leaseUsers?: ReadonlyMap<bigint, string | undefined>
  readonly rules: Rules
  /** The state at the previous revision. */
  readonly earlier?: ModelState | undefined
}

export const emptyState: ModelState = {
  revision: 1,
  compacted: -1,
  values: new Map(),
  leases: new Map(),
  rules: noRules,
}

/** A command's response, as a string, and its effects. */
export interface ModelResult {
  readonly state: ModelState
  /** A description of the response, or the error code. */
  readonly answer: string
  readonly events: readonly ModelEvent[]
}

/** Applies a logged command to the model. */
export function execute(state: ModelState, command: Command): ModelResult {
  const rejection = rejectionOf(state.rules, command, (lease) => keysOf(state, lease))
  if (rejection !== undefined) return refused(state, rejection)
  const work = new Work(state)
  if (command.put !== undefined) {
    if (!work.mayPut(command.put)) return refused(state, 'lease-not-found')
    const previous = work.put(command.put)
    return work.end(describePut(work.revision, command.put.prevKv ? previous : undefined))
  }
  if (command.deleteRange !== undefined) {
    const { prevKv } = command.deleteRange
    const deleted = work.deleteRange(command.deleteRange)
    return work.end(describeDeleted(work.revision, deleted.length, prevKv ? deleted : []))
  }
  if (command.txn !== undefined) return work.txn(command.txn)
  // The two commands differ only for consumer offsets, which the workload does not write.
  const rollback = rollbackOf(command)
  if (rollback !== undefined)
    return work.rollBack(rollback, command.rollbackWithOverrides !== undefined)
  if (command.leaseGrant !== undefined) {
    const { id, ttl } = command.leaseGrant
    if (state.leases.has(id)) return refused(state, 'lease-exists')
    const { user, leaseLimit } = command.header ?? {}
    if (leaseLimit && isAtLimit(state, user, leaseLimit)) return refused(state, 'too-many-leases')
    const leases = new Map(state.leases).set(id, ttl)
    const leaseUsers = new Map(state.leaseUsers).set(
      id,
      leaseLimit === undefined ? undefined : user,
    )
    return {
      state: { ...state, leases, leaseUsers },
      answer: `granted ${id} for ${ttl}`,
      events: [],
    }
  }
  if (command.leaseRevoke !== undefined) return work.revoke(command.leaseRevoke.id)
  if (command.compaction !== undefined) {
    const { revision } = command.compaction
    if (revision <= state.compacted) return refused(state, 'compacted')
    if (revision > state.revision) return refused(state, 'future-revision')
    return { state: { ...state, compacted: revision }, answer: 'compacted', events: [] }
  }
  if (command.changeAuth !== undefined) {
    const rules = changeRules(state.rules, command.changeAuth)
    if (typeof rules === 'string') return refused(state, rules)
    return { state: { ...state, rules }, answer: 'rules changed', events: [] }
  }
  return { state, answer: 'nothing visible', events: [] }
}

function isAtLimit(
  { rules, leases, leaseUsers }: ModelState,
  user: string,
  limit: number,
): boolean {
  if (!rules.enabled || rules.users.get(user)?.includes('root')) return false
  return [...leases.keys()].filter((id) => leaseUsers?.get(id) === user).length >= limit
}

function keysOf({ values }: ModelState, id: bigint): string[] {
  if (id === 0n) return []
  return [...values.values()].filter(({ lease }) => lease === id).map(({ key }) => key)
}

function refused(state: ModelState, code: string): ModelResult {
  return { state, answer: code, events: [] }
}

/** The response to a transaction that writes nothing, whoever sends it. */
export function readTxnAnswer(state: ModelState, txn: TxnRequest): string {
  return new Work(state).txn(txn).answer
}

/** The values of a range in key order. */
export function valuesIn(values: ReadonlyMap<string, ModelValue>, asked: ModelRange): ModelValue[] {
  const contains = containsOf(asked)
  return [...values.values()]
    .filter(({ key }) => contains(key))
    .sort((left, right) => (left.key < right.key ? -1 : 1))
}

/** The execution of one command, which creates at most one revision. */
class Work {
  private readonly values: Map<string, ModelValue>
  private readonly events: ModelEvent[] = []
  private leases: ReadonlyMap<bigint, number>

  constructor(private readonly before: ModelState) {
    this.values = new Map(before.values)
    this.leases = before.leases
  }

  get revision(): number {
    return this.before.revision + (this.events.length > 0 ? 1 : 0)
  }

  end(answer: string): ModelResult {
    const { before, values, leases, events, revision } = this
    const earlier = events.length > 0 ? before : before.earlier
    return { state: { ...before, values, leases, revision, earlier }, answer, events }
  }

  mayPut({ lease }: PutRequest): boolean {
    return lease === 0n || this.leases.has(lease)
  }

  put(
    request: Pick<PutRequest, 'key' | 'value' | 'lease'> & Partial<PutRequest>,
  ): ModelValue | undefined {
    const key = request.key.toString('latin1')
    const old = this.values.get(key)
    const modRevision = this.before.revision + 1
    const fresh: ModelValue = {
      key,
      value: request.ignoreValue ? old.value : request.value.toString('latin1'),
      createRevision: old?.createRevision ?? modRevision,
      modRevision,
      version: (old?.version ?? 0) + 1,
      lease: request.lease,
    }
    this.values.set(key, fresh)
    this.events.push({ type: 'put', value: fresh, previous: this.previousOf(key, old) })
    return old
  }

  deleteRange({ key, rangeEnd }: DeleteRangeRequest): ModelValue[] {
    const asked = { key: key.toString('latin1'), rangeEnd: rangeEnd.toString('latin1') }
    const doomed = valuesIn(this.values, asked)
    for (const value of doomed) this.remove(value)
    return doomed
  }

  revoke(id: bigint): ModelResult {
    if (!this.leases.has(id)) return refused(this.before, 'lease-not-found')
    const attached = [...this.values.values()].filter(({ lease }) => lease === id)
    attached.sort((left, right) => (left.key < right.key ? -1 : 1))
    for (const value of attached) this.remove(value)
    const leases = new Map(this.leases)
    leases.delete(id)
    this.leases = leases
    return this.end('revoked')
  }

  rollBack(
    { key, rangeEnd, targetRevision }: RollbackRequest,
    endsOverrides: boolean,
  ): ModelResult {
    const { before } = this
    if (targetRevision < before.compacted) return refused(before, 'compacted')
    if (targetRevision > before.revision) return refused(before, 'future-revision')
    let target = before
    while (target.revision > targetRevision && target.earlier) target = target.earlier
    const asked = { key: key.toString('latin1'), rangeEnd: rangeEnd.toString('latin1') }
    const counts = { restored: 0, recreated: 0, deleted: 0, skipped: 0 }
    for (const either of valuesIn(new Map([...target.values, ...before.values]), asked)) {
      const [then, now] = [target.values.get(either.key), before.values.get(either.key)]
      if (then?.value === now?.value && then?.lease === now?.lease) continue
      // The workload's only coordination keys are those with an empty value, or named after their lease.
      const isLock = now?.value === '' || now?.key.endsWith(`/${now.lease.toString(16)}`)
      const isOverride = endsOverrides && then !== undefined && !isLock
      if (then?.lease || (now?.lease && !isOverride)) counts.skipped++
      else if (then === undefined) {
        counts.deleted++
        this.remove(either)
      } else {
        counts[now === undefined ? 'recreated' : 'restored']++
        const [name, value] = [Buffer.from(then.key, 'latin1'), Buffer.from(then.value, 'latin1')]
        this.put({ key: name, value, lease: 0n })
      }
    }
    return this.end(describeRollback(this.revision, counts))
  }

  txn({ compare, success, failure }: TxnRequest): ModelResult {
    const succeeded = this.compare(compare)
    const operations = succeeded ? success : failure
    for (const { requestPut } of operations) {
      if (requestPut === undefined) continue
      if (!this.mayPut(requestPut)) return refused(this.before, 'lease-not-found')
      if (requestPut.ignoreValue && !this.values.has(requestPut.key.toString('latin1'))) {
        return refused(this.before, 'key-not-found')
      }
    }
    const answers = operations.map((operation) => this.operate(operation))
    return this.end(describeTxn(this.revision, succeeded, answers))
  }

  /** Nested comparisons too see the state before the command. */
  private compare(compare: readonly Compare[]): boolean {
    return compare.every((each) => holds(this.before.values, each))
  }

  private operate(operation: RequestOp): string {
    const { requestPut, requestDeleteRange, requestRange, requestTxn } = operation
    if (requestTxn !== undefined) {
      const succeeded = this.compare(requestTxn.compare)
      const branch = succeeded ? requestTxn.success : requestTxn.failure
      return describeTxn(
        undefined,
        succeeded,
        branch.map((each) => this.operate(each)),
      )
    }
    if (requestPut !== undefined) {
      const previous = this.put(requestPut)
      return describePut(undefined, requestPut.prevKv ? previous : undefined)
    }
    if (requestDeleteRange !== undefined) {
      const deleted = this.deleteRange(requestDeleteRange)
      return describeDeleted(undefined, deleted.length, requestDeleteRange.prevKv ? deleted : [])
    }
    const asked = {
      key: requestRange.key.toString('latin1'),
      rangeEnd: requestRange.rangeEnd.toString('latin1'),
    }
    return describeRange(undefined, valuesIn(this.values, asked))
  }

  private remove(value: ModelValue): void {
    this.values.delete(value.key)
    const gone = { ...value, value: '', createRevision: 0, version: 0, lease: 0n }
    this.events.push({
      type: 'delete',
      value: { ...gone, modRevision: this.before.revision + 1 },
      previous: this.previousOf(value.key, value),
    })
  }

  /** Returns the key's value before the whole command, or undefined if the command created it. */
  private previousOf(key: string, old: ModelValue | undefined): ModelValue | undefined {
    return old === undefined ? undefined : this.before.values.get(key)
  }
}

function holds(values: ReadonlyMap<string, ModelValue>, compare: Compare): boolean {
  const found = values.get(compare.key.toString('latin1'))
  const order = orderOf(found, compare)
  if (order === undefined) return false
  if (compare.result === CompareResult.EQUAL) return order === 0
  if (compare.result === CompareResult.GREATER) return order > 0
  if (compare.result === CompareResult.LESS) return order < 0
  return order !== 0
}

/** Returns undefined when comparing the value of a missing key. */
function orderOf(found: ModelValue | undefined, compare: Compare): number | undefined {
  if (compare.target === CompareTarget.VERSION) {
    return (found?.version ?? 0) - (compare.version ?? 0)
  }
  if (compare.target === CompareTarget.CREATE) {
    return (found?.createRevision ?? 0) - (compare.createRevision ?? 0)
  }
  if (compare.target === CompareTarget.MOD) {
    return (found?.modRevision ?? 0) - (compare.modRevision ?? 0)
  }
  if (compare.target !== CompareTarget.VALUE)
    throw new Error('the model does not support lease comparisons')
  if (found === undefined) return undefined
  const wanted = compare.value?.toString('latin1') ?? ''
  return found.value === wanted ? 0 : found.value < wanted ? -1 : 1
}
