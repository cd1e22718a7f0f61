import type { Random } from '../../../src/base/random.js'
import { KvService } from '../../../src/wire/generated/services.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'
import { type Call, isLinearizable, type SequentialModel } from '../../sim/check/linearizability.js'
import { Violation } from '../../sim/check/violation.js'
import type { UnaryResult } from '../../support/raw-client.js'
import type { Histories } from './histories.js'
import type { Member } from './roster.js'

type RegisterOperation =
  | { readonly kind: 'put'; readonly value: string }
  | { readonly kind: 'read'; readonly value: string }
  /**
   * A compare-and-swap from `from` to `value`. `seen` is the value it found, if it got a response.
   */
  | {
      readonly kind: 'swap'
      readonly from: string
      readonly value: string
      readonly seen: string | undefined
    }

/** The state is the key's value, or empty if the key does not exist. */
const register: SequentialModel<string, RegisterOperation> = {
  initial: '',
  step(state, operation) {
    if (operation.kind === 'put') return operation.value
    if (operation.kind === 'read') return operation.value === state ? state : undefined
    const { seen, from, value } = operation
    if (seen !== undefined && seen !== state) return undefined
    return state === from ? value : state
  },
  fingerprint: (state) => state,
}

const timeoutMs = 4000

/** Single-key client operations: puts, reads and compare-and-swap transactions. */
export class Registers {
  readonly #calls = new Map<string, Call<RegisterOperation>[]>()
  #count = 0

  constructor(
    private readonly random: Random,
    private readonly histories: Histories,
  ) {}

  async act({ client }: Member, key: string): Promise<boolean> {
    const { random } = this
    const bytes = Buffer.from(key)
    const drawn = random.below(10)
    if (drawn < 4) {
      const answer = (call: { readonly kvs: readonly { readonly value: Buffer }[] }) =>
        ({ kind: 'read', value: call.kvs[0]?.value.toString() ?? '' }) as const
      const range = RangeRequest.create({ key: bytes })
      return this.#ask(key, undefined, client.unary(KvService.range, range, timeoutMs), answer)
    }
    const value = `v${++this.#count}`
    const put = PutRequest.create({ key: bytes, value: Buffer.from(value) })
    if (drawn < 7) {
      const operation = { kind: 'put', value } as const
      return this.#ask(key, operation, client.unary(KvService.put, put, timeoutMs), (answer) => {
        this.histories.acknowledged(answer.header?.revision ?? 0, key, value)
        return operation
      })
    }
    const from = random.below(4) === 0 ? '' : `v${this.#count - 1 - random.below(8)}`
    const operation = { kind: 'swap', from, value, seen: undefined } as const
    const txn = client.unary(KvService.txn, swap(bytes, from, put), timeoutMs)
    return this.#ask(key, operation, txn, ({ succeeded, responses }) => {
      const seen = succeeded ? from : responses[0]?.responseRange?.kvs[0]?.value.toString()
      return { ...operation, seen: seen ?? '' }
    })
  }

  /** Checks the history of a key that is no longer in use. */
  judge(key: string): void {
    const calls = withoutUnseenWrites(this.#calls.get(key) ?? [])
    this.#calls.delete(key)
    if (isLinearizable(register, calls)) return
    const lines = calls.map((call) => JSON.stringify(call))
    throw new Violation(`the history of ${key} is not linearizable:\n${lines.join('\n')}`)
  }

  /**
   * `unheard` is the operation that may take effect without a response. Returns whether there was a
   * response.
   */
  async #ask<Response>(
    key: string,
    unheard: RegisterOperation | undefined,
    asked: Promise<UnaryResult<Response>>,
    heard: (response: Response) => RegisterOperation,
  ): Promise<boolean> {
    const calledAt = performance.now()
    const answer = await asked
    const calls = this.#calls.get(key) ?? []
    this.#calls.set(key, calls)
    if ('response' in answer) {
      calls.push({ operation: heard(answer.response), calledAt, returnedAt: performance.now() })
      this.histories.answered(calledAt)
      return true
    }
    if (unheard !== undefined) {
      calls.push({ operation: unheard, calledAt, returnedAt: Number.POSITIVE_INFINITY })
    }
    return false
  }
}

/**
 * Drops unacknowledged writes whose value was never observed, since they are indistinguishable from
 * failed ones. Each would double the search time, and a member that is shutting down rejects many
 * requests.
 */
function withoutUnseenWrites(
  calls: readonly Call<RegisterOperation>[],
): readonly Call<RegisterOperation>[] {
  const found = new Set<string | undefined>()
  for (const { operation } of calls) {
    if (operation.kind === 'read') found.add(operation.value)
    else if (operation.kind === 'swap') found.add(operation.seen)
  }
  const isSeen = ({ operation, returnedAt }: Call<RegisterOperation>) =>
    returnedAt !== Number.POSITIVE_INFINITY || found.has(operation.value)
  // A transaction may have replaced a value that was not otherwise observed.
  for (let before = -1; before !== found.size;) {
    before = found.size
    for (const call of calls) {
      if (call.operation.kind === 'swap' && isSeen(call)) found.add(call.operation.from)
    }
  }
  return calls.filter(isSeen)
}

function swap(key: Buffer, from: string, requestPut: PutRequest): TxnRequest {
  const target =
    from === ''
      ? { target: CompareTarget.VERSION, version: 0 }
      : { target: CompareTarget.VALUE, value: Buffer.from(from) }
  return TxnRequest.create({
    compare: [Compare.create({ key, result: CompareResult.EQUAL, ...target })],
    success: [RequestOp.create({ requestPut })],
    failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
  })
}
