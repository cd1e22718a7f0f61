import { expect, test } from 'vitest'
import { belongsToClient } from '../../../../src/domain/keys/client-keys.js'
import type { KeyValueState } from '../../../../src/store/mvcc/index.js'
import {
  Command,
  Compare,
  CompareTarget,
  PutRequest,
  RangeRequest,
  RequestOp,
  RollbackRequest,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { cases } from '../../../support/effort.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { applyAll } from '../apply-commands.js'
import { bytes, operation, StateHarness } from '../state-harness.js'
import {
  approved,
  changeRule,
  codeOf,
  noPause,
  openState,
  planOf,
  setQuota,
  setSchema,
  usedBytes,
} from './rule-commands.js'

const prefixes = ['a/', 'a/a/', 'a/b/', 'b/', 'a', 'a/a', '\xff']
const keys = [...prefixes, 'a/a/a', 'a/a/b', 'a/b/a', 'a/c', 'a0', 'b/a', 'c', '\xff\xff']

class RandomCommands {
  readonly #random: ReturnType<typeof seededRandom>

  constructor(seed: number) {
    this.#random = seededRandom(seed)
  }

  below(count: number): number {
    return this.#random.below(count)
  }

  async next(state: KeyValueState): Promise<Command> {
    const prefix = this.#pick(prefixes)
    const oldest = Math.max(state.compactedRevision, 1)
    const revision = oldest + this.below(state.revision - oldest + 1)
    const rollback = RollbackRequest.create({ ...this.#range(), targetRevision: revision })
    const kind = this.below(24)
    if (kind === 0) return setSchema(state, this.#pick(prefixes.slice(0, 4)))
    if (kind === 1) return setQuota(prefix, this.below(4) * 1500, 1)
    if (kind === 2) {
      return changeRule(prefix, this.#pick([{ removeQuota: true }, { removeSchema: true }]))
    }
    if (kind === 3) return this.#pick([operation.grant(5n), operation.revoke(5n)])
    if (kind < 6) return operation.compact(revision)
    if (kind < 8) return Command.create({ rollbackWithoutRollouts: rollback })
    if (kind < 10) return Command.create({ deleteRange: this.#range() })
    return Command.create(kind < 17 ? { put: this.#put() } : { txn: this.#txn(2) })
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item
  }

  #range() {
    const rangeEnd = this.#pick(['', '\0', this.#pick(keys), this.#pick(keys)])
    return { key: bytes(this.#pick(keys)), rangeEnd: bytes(rangeEnd), prevKv: false }
  }

  #put(): PutRequest {
    const more = this.#pick([
      {},
      {},
      {},
      { lease: 5n },
      { ignoreValue: true },
      { ignoreLease: true },
    ])
    const value = bytes(this.#pick(['', '1', '22']))
    return PutRequest.create({ key: bytes(this.#pick(keys)), value, ...more })
  }

  #txn(depth: number): TxnRequest {
    const step = () => {
      const kind = this.below(depth > 0 ? 5 : 4)
      if (kind === 4) return RequestOp.create({ requestTxn: this.#txn(depth - 1) })
      if (kind === 3) return RequestOp.create({ requestDeleteRange: this.#range() })
      return RequestOp.create({ requestPut: this.#put() })
    }
    const branch = () => Array.from({ length: this.below(4) }, step)
    const compare = [Compare.create({ ...this.#range(), target: CompareTarget.VERSION })]
    return TxnRequest.create({ compare, success: branch(), failure: branch() })
  }
}

async function settingsOf(state: KeyValueState): Promise<Map<string, string>> {
  const all = await state.range(RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0') }))
  const settings = all.keyValues.filter(
    ({ key, value, lease }) => !belongsToClient({ key, value, isLeased: lease !== 0n }),
  )
  return new Map(settings.map(({ key, value }) => [key.toString('latin1'), `${value}`]))
}

/** Every put, with the revision that superseded it. */
class Versions {
  readonly #all: { key: string; cost: number; until: number }[] = []

  add(key: string, value: Buffer | undefined, revision: number): void {
    const last = this.#all.findLast((version) => version.key === key)
    if (last !== undefined) last.until = Math.min(last.until, revision)
    if (value === undefined) return
    this.#all.push({ key, cost: 256 + key.length + value.length, until: Infinity })
  }

  bytes(prefix: string, compactedRevision: number): number {
    return this.#all
      .filter(({ key, until }) => key.startsWith(prefix) && until > compactedRevision)
      .reduce((sum, { cost }) => sum + cost, 0)
  }
}

test.each(['memory', 'level'] as const)(
  'plans and counts match what writes do, also on a member that sweeps and restarts: %s',
  async (kind) => {
    const commands = new RandomCommands(kind.length)
    const state = await openState()
    const versions = new Versions()
    const results = new Set<string>()
    const other = await StateHarness.open(kind)
    try {
      for (let round = 0; round < Math.max(400, cases(400)); round++) {
        const command = await commands.next(state)
        const plan = await planOf(state, command)
        const entry = await approved(state, command)
        const before = await settingsOf(state)
        const usedBefore = prefixes.map((prefix) => versions.bytes(prefix, state.compactedRevision))
        const outcome = await applyAll(state, entry)
        const code = codeOf(outcome)
        results.add(code)
        expect(codeOf(await other.apply(entry))).toBe(code)
        for (const { kv } of outcome?.events ?? []) {
          versions.add(kv.byteKey, kv.version > 0 ? kv.value : undefined, state.revision)
        }
        const after = await settingsOf(state)
        const changed = keys.toSorted().filter((key) => before.get(key) !== after.get(key))
        let isOver = false
        for (const { prefix, schema, quota } of state.rules.all) {
          const used = versions.bytes(prefix, state.compactedRevision)
          if (code === 'ok' && schema !== undefined) {
            const edits = plan.schemas.find(({ rule }) => rule.prefix === prefix)?.edits ?? []
            const expected = changed.filter((key) => key.startsWith(prefix))
            expect([...edits]).toEqual(expected.map((key) => [key, after.get(key)]))
          }
          if (!quota?.bytes) continue
          expect(await usedBytes(other.state, prefix)).toBe(used)
          expect(state.rules.knownBytes(prefix) ?? used).toBe(used)
          const growth = plan.growth.get(prefix) ?? 0
          const start = usedBefore[prefixes.indexOf(prefix)] as number
          isOver ||= growth > 0 && start + growth > quota.bytes
          if (code === 'ok' && !command.compaction) expect(used - start).toBe(growth)
        }
        expect(code === 'prefix-quota-exceeded').toBe(isOver)
        other.state.sweep(commands.below(3))
        if (commands.below(60) === 0) await other.reopen()
      }
      expect(await other.state.hashAll(noPause)).toEqual(await state.hashAll(noPause))
      expect(results).toContain('prefix-quota-exceeded')
      expect(results).not.toContain('schema-conflict')
    } finally {
      await other.close()
    }
  },
)
