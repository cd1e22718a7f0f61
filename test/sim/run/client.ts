import { type CancelSignal, CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { CallOptions, Store } from '../../../src/store/index.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  type ResponseHeader,
} from '../../../src/wire/index.js'
import type { Bound } from '../../support/bound-store.js'
import { deleteAnswer, putAnswer, rangeAnswer, txnAnswer } from '../check/describe.js'
import type { Operation } from '../check/history.js'
import { taggedEnd, taggedValue } from '../check/tags.js'
import { assert } from '../check/violation.js'
import { drawUser } from './administrator.js'
import { type CallResult, type ClientWorld, callerOf } from './client-world.js'
import { LeaseHolder } from './lease-holder.js'
import type { Serving, SimulatedMember } from './member.js'
import { readTransactions } from './read-transactions.js'
import { retryingWrite } from './retrying-write.js'
import { type ClientAction, clientActions } from './scenario.js'

type Answered = { readonly header: ResponseHeader | undefined }

const lastKey = 'z'

/** Sends sequential requests to random members until the run is over. */
export class Client {
  private asked = 0
  private member: SimulatedMember
  private readonly user: string | undefined
  private readonly leases: LeaseHolder

  constructor(
    private readonly world: ClientWorld,
    private readonly name: string,
  ) {
    this.member = world.anyMember()
    this.user = world.scenario.auth ? drawUser(world.random) : undefined
    this.leases = new LeaseHolder(world, name, this.user)
  }

  async live(): Promise<void> {
    const { world } = this
    const { random, scenario } = world
    while (!world.over) {
      if (random.below(8) === 0) this.member = world.anyMember()
      const { serving } = this.member
      if (serving === undefined) this.member = world.anyMember()
      else await this.act(serving)
      await world.wait(1 + random.below(scenario.thinkMs))
    }
  }

  private async act(serving: Serving): Promise<void> {
    const tag = `${this.name}.${this.asked++}`
    const key = this.drawKey()
    switch (this.drawAction()) {
      case 'put':
        return await this.put(serving, tag, key)
      case 'delete':
        return await this.remove(serving, tag, key)
      case 'txn':
        return await this.txn(serving, tag, key)
      case 'read':
        if (this.asked % 3 === 0) return await this.readTxn(serving, key)
        return await this.read(serving, 'read', key, '')
      case 'read-all':
        return await this.read(serving, 'read', 'k', lastKey)
      case 'serializable':
        return await this.read(serving, 'serializable', 'k', lastKey)
      case 'read-past':
        return await this.read(serving, 'read-past', 'k', lastKey)
      case 'compact':
        return await this.compact(serving)
      case 'lease':
        return await this.leases.act(this.member, serving)
    }
  }

  private async put(serving: Serving, tag: string, key: string): Promise<void> {
    const { random, scenario } = this.world
    const request = {
      key: Buffer.from(key),
      value: taggedValue(tag, random.below(scenario.valueBytes)),
      prevKv: random.below(3) === 0,
      lease: this.leases.any() ?? 0n,
    }
    const operation = this.write(tag, `put of ${key}`)
    await this.finish(
      serving,
      operation,
      (store, options) => store.put(request, options),
      putAnswer,
    )
  }

  private async remove(serving: Serving, tag: string, key: string): Promise<void> {
    const request = {
      key: Buffer.from(key),
      rangeEnd: taggedEnd(key, tag),
      prevKv: this.world.random.below(2) === 0,
    }
    const operation = this.write(tag, `delete of ${key}`)
    const ask = (store: Bound<Store>, options: CallOptions) => store.deleteRange(request, options)
    await this.finish(serving, operation, ask, deleteAnswer)
  }

  private async txn(serving: Serving, tag: string, key: string): Promise<void> {
    const { random } = this.world
    const bytes = Buffer.from(key)
    const other = this.drawKey()
    const mine = RequestOp.create({
      requestPut: PutRequest.create({ key: bytes, value: taggedValue(tag, 8), prevKv: true }),
    })
    const more =
      other === key
        ? RequestOp.create({ requestRange: RangeRequest.create({ key: Buffer.from('k0') }) })
        : RequestOp.create({
            requestDeleteRange: DeleteRangeRequest.create({
              key: Buffer.from(other),
              rangeEnd: taggedEnd(other, tag),
            }),
          })
    const seen = RequestOp.create({ requestRange: RangeRequest.create({ key: bytes }) })
    const request = {
      compare: [this.drawCompare(bytes)],
      success: random.below(2) === 0 ? [mine] : [mine, more],
      failure: [seen],
    }
    const operation = this.write(tag, `transaction on ${key}`)
    await this.finish(
      serving,
      operation,
      (store, options) => store.txn(request, options),
      txnAnswer,
    )
  }

  private drawCompare(key: Buffer): Compare {
    const { random, history } = this.world
    const result = random.below(4)
    const revision = Math.max(0, history.seenRevision - random.below(8))
    const target = random.below(3)
    if (target === 0) return Compare.create({ key, result, target, version: random.below(3) })
    if (target === 1) return Compare.create({ key, result, target, createRevision: revision })
    if (random.below(2) === 0) return Compare.create({ key, result, target, modRevision: revision })
    const value = taggedValue(this.name, random.below(3))
    return Compare.create({
      key,
      result: CompareResult.NOT_EQUAL,
      target: CompareTarget.VALUE,
      value,
    })
  }

  private async read(
    serving: Serving,
    kind: 'read' | 'serializable' | 'read-past',
    key: string,
    rangeEnd: string,
  ): Promise<void> {
    const { random, history } = this.world
    const serializable = kind === 'serializable' || (kind === 'read-past' && random.below(2) === 0)
    const revision = kind === 'read-past' ? 1 + random.below(history.seenRevision) : 0
    const request = {
      key: Buffer.from(key),
      rangeEnd: Buffer.from(rangeEnd),
      serializable,
      revision,
    }
    const { shownRevision } = serving
    const operation = history.called({
      kind: kind === 'serializable' ? 'read' : kind,
      serializable,
      what: `${kind} of ${key} at member ${this.member.name}`,
      member: this.member.id,
      user: this.user,
      asked: { key, rangeEnd },
      revision,
    })
    const ask = (store: Bound<Store>, options: CallOptions) => store.range(request, options)
    const header = await this.finish(serving, operation, ask, rangeAnswer)
    if (header === undefined) return
    const back = `the revision of member ${this.member.name} regressed from ${shownRevision} to ${header.revision}`
    assert(header.revision >= shownRevision, back)
    serving.shownRevision = Math.max(serving.shownRevision, header.revision)
  }

  private async readTxn(serving: Serving, key: string): Promise<void> {
    const { history, random } = this.world
    const shapes = readTransactions(key, history.seenRevision)
    const [shape, txn] = shapes[random.below(shapes.length)]
    const operation = history.called({
      kind: 'read',
      what: `${shape} transaction on ${key} at member ${this.member.name}`,
      member: this.member.id,
      user: this.user,
      asked: shape.endsWith('empty') ? undefined : { key, rangeEnd: '' },
      txn,
    })
    const ask = (store: Bound<Store>, options: CallOptions) => store.txn(txn, options)
    await this.finish(serving, operation, ask, txnAnswer)
  }

  private async compact(serving: Serving): Promise<void> {
    const { random, history } = this.world
    const revision = Math.max(1, history.seenRevision - random.below(20))
    const request = { revision, physical: random.below(3) === 0 }
    const operation = history.called({
      kind: 'compact',
      what: `compaction to ${revision}`,
      member: this.member.id,
    })
    const ask = (store: Bound<Store>, options: CallOptions) => store.compact(request, options)
    await this.finish(serving, operation, ask, () => 'compacted')
  }

  private write(tag: string, what: string): Operation {
    const { id } = this.member
    const whole = `${what} as ${tag} at member ${id}`
    return this.world.history.called({
      kind: 'write',
      what: whole,
      member: id,
      user: this.user,
      tag,
    })
  }

  /**
   * Waits for the response, the member's exit or the client timeout. Returns the response header,
   * if any.
   */
  private async finish<Response extends Answered>(
    serving: Serving,
    operation: Operation,
    ask: (store: Bound<Store>, options: CallOptions) => Promise<Response>,
    describe: (response: Response) => string,
  ): Promise<ResponseHeader | undefined> {
    const send = (store: Bound<Store>, signal: CancelSignal) =>
      ask(store, { signal, caller: callerOf(store, this.user) })
    const retries = operation.kind === 'write' && this.world.scenario.shutdownGraceMs !== undefined
    const { outcome, error } = await (retries
      ? retryingWrite(this.world, { member: this.member, serving }, send)
      : this.sendOnce(serving, send))
    this.world.note(`${operation.what}: ${outcome === undefined ? error : describe(outcome)}`)
    if (outcome !== undefined) {
      this.world.history.answered(operation, describe(outcome), outcome.header?.revision ?? 0)
      return outcome.header
    }
    if (error !== undefined) this.world.history.failed(operation, error)
    return undefined
  }

  private async sendOnce<Response>(
    serving: Serving,
    send: (store: Bound<Store>, signal: CancelSignal) => Promise<Response>,
  ): Promise<CallResult<Response>> {
    const signal = new CancelSource()
    const timeout = serving.process.schedule(this.world.scenario.clientTimeoutMs, () => {
      signal.abort(new MetastoreError('deadline-exceeded'))
    })
    const result = await this.world.call(this.member, serving, (store) => send(store, signal))
    timeout.cancel()
    return result
  }

  private drawKey(): string {
    return `k${this.world.random.below(this.world.scenario.keys)}`
  }

  private drawAction(): ClientAction {
    const { weights } = this.world.scenario
    let drawn = this.world.random.below(
      clientActions.reduce((sum, action) => sum + weights[action], 0),
    )
    for (const action of clientActions) {
      drawn -= weights[action]
      if (drawn < 0) return action
    }
    return 'put'
  }
}
