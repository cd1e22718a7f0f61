import type { ReplicatedStore } from '../../../src/store/index.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  RequestOp,
  type ResponseHeader,
} from '../../../src/wire/index.js'
import type { Bound } from '../../support/bound-store.js'
import { deleteAnswer, putAnswer, txnAnswer } from '../check/describe.js'
import { type Switch, switches } from '../check/schemas.js'
import { taggedEnd, taggedValue } from '../check/tags.js'
import type { ClientWorld } from './client-world.js'
import { schemaPrefixes } from './ruled-prefixes.js'

/** The maximum pause between rounds. */
const restMs = 300
const prefixes = [schemaPrefixes[0], ...schemaPrefixes, 'kq/']

/** Writes under the prefixes with rules in rounds: both keys of a constraint at once, through random members. */
export class RuleWriter {
  readonly #world: ClientWorld
  readonly #name: string
  #asked = 0

  constructor(world: ClientWorld, name: string) {
    this.#world = world
    this.#name = name
  }

  async live(): Promise<void> {
    const world = this.#world
    while (!world.over) {
      const prefix = prefixes[world.random.below(prefixes.length)]
      const [a, b] = [`${prefix}a`, `${prefix}b`]
      if (world.random.below(2) === 0) await this.#race(a, b)
      else await Promise.all([this.#write(a, b), this.#write(b, a)])
      await world.wait(1 + world.random.below(restMs))
    }
  }

  /** If both keys are off, a schema lets either be turned on or deleted, but not both. */
  async #race(...keys: string[]): Promise<void> {
    await Promise.all(keys.map((key) => this.#put(key, 'off')))
    const deletes = this.#world.random.below(2) === 0
    await Promise.all(keys.map((key) => (deletes ? this.#delete(key, key) : this.#put(key, 'on'))))
  }

  #write(key: string, other: string): Promise<void> {
    const drawn = this.#world.random.below(6)
    if (drawn < 2) return this.#put(key)
    if (drawn === 2) return this.#delete(key, other > key ? other : key)
    return this.#txn(key, other)
  }

  #put(key: string, position?: Switch): Promise<void> {
    const tag = this.#nextTag()
    const put = this.#drawPut(key, tag, position)
    return this.#send(tag, `put of ${key}`, (store) => store.put(put), putAnswer)
  }

  #delete(first: string, last: string): Promise<void> {
    const tag = this.#nextTag()
    const range = { key: Buffer.from(first), rangeEnd: taggedEnd(last, tag) }
    const what = `delete of ${first} to ${last}`
    return this.#send(tag, what, (store) => store.deleteRange(range), deleteAnswer)
  }

  #txn(key: string, other: string): Promise<void> {
    const { random } = this.#world
    const tag = this.#nextTag()
    // Which branch runs can change between validation and apply. One may span two prefixes.
    const isMissing = Compare.create({
      key: Buffer.from(random.below(2) === 0 ? other : 'k0'),
      target: CompareTarget.VERSION,
      result: CompareResult.EQUAL,
      version: 0,
    })
    const puts = (...keys: string[]) =>
      keys.map((each) => RequestOp.create({ requestPut: this.#drawPut(each, tag) }))
    const second = key.startsWith('ks/') ? 'kq/a' : 'ks/in/a'
    const txn = { compare: [isMissing], success: puts(key, other), failure: puts(key, second) }
    // A kept value counts against quotas, and may gain or lose a lease. The first put keeps the tag.
    if (random.below(3) === 0) {
      for (const [, { requestPut }] of [txn.success, txn.failure]) {
        Object.assign(requestPut, { ignoreValue: true, value: Buffer.alloc(0) })
      }
    }
    return this.#send(tag, `transaction on ${key}`, (store) => store.txn(txn), txnAnswer)
  }

  /** A schema rejects a put with a lease, but such a key can be older than the schema. */
  #drawPut(key: string, tag: string, wanted?: Switch): PutRequest {
    const { random, appliedLog } = this.#world
    const leases = [...appliedLog.state.leases.keys()]
    const isLeased = leases.length > 0 && random.below(8) === 0
    const position = wanted ?? switches[random.below(switches.length)]
    return PutRequest.create({
      key: Buffer.from(key),
      value: Buffer.concat([taggedValue(tag, 0), Buffer.from(position)]),
      lease: isLeased ? leases[random.below(leases.length)] : 0n,
    })
  }

  #nextTag(): string {
    return `${this.#name}.${this.#asked++}`
  }

  async #send<Response extends { readonly header: ResponseHeader | undefined }>(
    tag: string,
    action: string,
    ask: (store: Bound<ReplicatedStore>) => Promise<Response>,
    describe: (response: Response) => string,
  ): Promise<void> {
    const world = this.#world
    const { history } = world
    const member = world.anyMember()
    if (member.serving === undefined) return
    const what = `${action} as ${tag} at member ${member.id}`
    const operation = history.called({ kind: 'write', what, member: member.id, tag })
    const { outcome, error } = await world.call(member, member.serving, ask)
    world.note(`${what}: ${outcome === undefined ? error : describe(outcome)}`)
    if (outcome) history.answered(operation, describe(outcome), outcome.header?.revision ?? 0)
    else if (error !== undefined) history.failed(operation, error)
  }
}
