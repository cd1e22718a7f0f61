import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import type { Command, KeyValue } from '../../../../src/wire/index.js'
import { cases } from '../../../support/effort.js'
import { applyAll } from '../apply-commands.js'
import { containsOf } from '../model.js'
import { operation, StateHarness } from '../state-harness.js'
import { diffPages, everything, type Range, rollback } from './rollback-commands.js'

const keys = ['\0', 'a', 'a\0', 'ab', 'b', 'c', '\u00ff']
const key = fc.constantFrom(...keys)
const range = fc.oneof(
  fc.constant(everything),
  fc.tuple(key, fc.constantFrom('', '\0', 'b', 'c', 'zz')),
)
const value = fc.constantFrom('', '1', '2', 'x'.repeat(3000))
const lease = 7n
const put = fc.record({ put: fc.tuple(key, value, fc.constantFrom(0n, 0n, 0n, lease)) })
const action = fc.oneof(
  { weight: 8, arbitrary: put },
  { weight: 2, arbitrary: fc.record({ remove: range }) },
  { weight: 4, arbitrary: fc.record({ range, target: fc.nat(), preview: fc.option(fc.nat(4)) }) },
  { weight: 1, arbitrary: fc.record({ compact: fc.nat() }) },
  { weight: 2, arbitrary: fc.record({ other: fc.constantFrom('revoke', 'sweep', 'reopen') }) },
)

interface Held {
  readonly value: string
  readonly lease: bigint
}
type Contents = ReadonlyMap<string, Held & { readonly modRevision: number }>

const isLeased = (held: Held | undefined) => held !== undefined && held.lease !== 0n
/** The diff previews the newest command, which restores these. */
const isOverride = ([then, now]: (Held | undefined)[]) => then?.lease === 0n && Boolean(now?.value)
const plain = (held: Held | undefined) => held && { value: held.value, lease: held.lease }
const heldOf = (kv: KeyValue | undefined) => kv && { value: kv.value.toString(), lease: kv.lease }

/** A member that sweeps and restarts, and a peer that does neither and yields after every key. */
class Run {
  /** The contents as they were read at each revision. */
  readonly #contents = new Map<number, Contents>([[1, new Map()]])
  readonly member: StateHarness
  readonly #peer: KeyValueState

  constructor(member: StateHarness, peer: KeyValueState) {
    this.member = member
    this.#peer = peer
  }

  get revision(): number {
    return this.member.state.revision
  }

  /** Maps any number to a readable revision. */
  readable(choice: number): number {
    const oldest = Math.max(1, this.member.state.compactedRevision)
    return oldest + (choice % (this.revision - oldest + 1))
  }

  async apply(command: Command) {
    const outcome = await this.member.apply(command)
    expect((await applyAll(this.#peer, command))?.response).toEqual(outcome?.response)
    const { values } = await this.member.range({ key: '\0', rangeEnd: '\0' })
    this.#contents.set(this.revision, new Map(values.map((each) => [each.key, each])))
    return outcome?.response
  }

  /** Restores `target`, and checks the diff, the response and the resulting state. */
  async rollBack(range: Range, target: number, preview = 0): Promise<void> {
    const now = this.revision
    const inside = keys.filter(containsOf(...range))
    const pair = (key: string) => [plain(this.#at(target, key)), plain(this.#at(now, key))]
    const different = inside.filter((key) => {
      const [before, after] = pair(key)
      return before?.value !== after?.value || before?.lease !== after?.lease
    })
    const pages = await diffPages(this.member.state, range, { fromRevision: target, limit: 2 })
    expect(
      pages.flat().map((diff) => [heldOf(diff.before), heldOf(diff.after), diff.leased]),
    ).toEqual(
      different.map((key) => [...pair(key), pair(key).some(isLeased) && !isOverride(pair(key))]),
    )

    const response = await this.apply(rollback(range, target, preview))
    if (preview > 0 && inside.some((key) => this.#conflicts(key, target, preview, now))) {
      expect([response, this.revision]).toMatchObject([{ code: 'rollback-conflict' }, now])
      return
    }
    const skipped = different.filter((key) => pair(key).some(isLeased))
    const restored = different.filter((key) => !skipped.includes(key))
    expect(response).toMatchObject({
      header: { revision: restored.length > 0 ? now + 1 : now },
      skippedKeys: skipped.map((key) => Buffer.from(key, 'latin1')),
    })
    for (const key of keys) {
      const result = this.#at(this.revision, key)
      if (restored.includes(key)) expect(plain(result)).toEqual(plain(this.#at(target, key)))
      else expect(result).toEqual(this.#at(now, key))
    }
    const { hash } = await this.#peer.hashKeyValues(0, async () => {})
    expect(await this.member.hash(0)).toBe(hash)
  }

  expectContentsOf(revision: number): void {
    const contentsAt = (at: number) => keys.map((key) => plain(this.#at(at, key)))
    expect(contentsAt(this.revision)).toEqual(contentsAt(revision))
  }

  #at(revision: number, key: string) {
    return this.#contents.get(revision)?.get(key)
  }

  #conflicts(key: string, target: number, preview: number, now: number): boolean {
    const states = Array.from({ length: now - preview + 1 }, (_, at) => this.#at(preview + at, key))
    const [first] = states
    const wanted = this.#at(target, key)
    if (states.every((each) => each?.modRevision === first?.modRevision)) return false
    if (isLeased(wanted)) return false
    const isUnannounced = wanted !== undefined && first !== undefined && states.at(-1) === undefined
    return isUnannounced || states.some((each) => each?.lease === 0n)
  }
}

test.each([
  ['memory', 60],
  ['level', 10],
] as const)(
  'a rollback to any point equals the state there, and can be undone (%s)',
  async (kind, runs) => {
    const property = fc.property(
      fc.array(action, { minLength: 15, maxLength: 40 }),
      async (actions) => {
        const member = await StateHarness.open(kind)
        const options = { keysPerTurn: 1, pause: async () => {} }
        const run = new Run(member, await KeyValueState.open(new MemoryEngine(), options))
        try {
          await run.apply(operation.grant(lease))
          for (const step of actions) {
            if ('put' in step) await run.apply(operation.put(...step.put))
            else if ('remove' in step) await run.apply(operation.deleteRange(...step.remove))
            else if ('compact' in step)
              await run.apply(operation.compact(run.readable(step.compact)))
            else if ('target' in step) {
              const { revision } = run
              const preview =
                step.preview === null ? 0 : Math.max(run.readable(0), revision - step.preview)
              await run.rollBack(step.range, run.readable(step.target), preview)
              if (step.target % 2 === 0) continue
              await run.rollBack(step.range, revision)
              run.expectContentsOf(revision)
            } else if (step.other === 'revoke') {
              await run.apply(operation.revoke(lease))
              await run.apply(operation.grant(lease))
            } else await member[step.other]()
          }
        } finally {
          await member.close()
        }
      },
    )
    await fc.assert(property, { numRuns: cases(runs) })
  },
)
