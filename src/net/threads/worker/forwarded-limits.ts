import { MetastoreError } from '../../../base/errors/errors.js'
import type { CallStatus } from '../../rpc/call-context.js'
import type { BodyAccount, BodyListener } from '../../rpc/requests/request-body.js'
import type { RequestLimits, Sender } from '../../rpc/requests/request-limits.js'
import { type Channel, records } from '../channel.js'
import type { LimitsData, MainFunctions, Rejection, SenderIdentity } from '../protocol.js'
import type { Remote } from '../remote.js'
import type { Senders } from './senders.js'

/** Applies the main thread's request limits and memory budget to an I/O thread's requests. */
export class ForwardedLimits {
  readonly #channel: Channel
  readonly #main: Remote<MainFunctions>
  readonly #senders: Senders
  readonly #identities = new WeakMap<Sender, SenderIdentity>()
  readonly #bodies = new Map<number, ForwardedBody>()
  #lastId = 0

  constructor(channel: Channel, main: Remote<MainFunctions>, senders: Senders) {
    this.#channel = channel
    this.#main = main
    this.#senders = senders
  }

  of(method: number, { anonymousBytes, maxElements, tooManyElements }: LimitsData): RequestLimits {
    return {
      anonymousBytes,
      maxElements,
      tooManyElements: () => new MetastoreError(tooManyElements),
      openBody: (sender, listener) => this.#openBody(method, sender, listener),
      identify: async (sender) => {
        this.#senders.announce(sender)
        this.#identities.set(sender, await this.#main.ask('identify', method))
      },
      clientOf: (sender) => this.#identities.get(sender)?.client,
      rejection: (sender) => errorOf(this.rejectionOf(sender)),
      finalRejection: async (sender) => {
        this.#senders.announce(sender)
        return errorOf(await this.#main.ask('finalRejection', method))
      },
    }
  }

  rejectionOf(sender: Sender): Rejection | undefined {
    return this.#identities.get(sender)?.rejection
  }

  onRecord(kind: number, id: number, bytes: Buffer): void {
    const body = this.#bodies.get(id)
    if (kind === records.admitted) body?.onAdmitted()
    else body?.onDropped(JSON.parse(bytes.toString()))
  }

  #openBody(method: number, sender: Sender, listener: BodyListener): BodyAccount {
    const id = ++this.#lastId
    const body = new ForwardedBody(listener, (kind, a, b) => {
      if (!this.#bodies.has(id)) return
      this.#channel.write(kind, id, a, b)
      if (kind === records.closeBody) this.#bodies.delete(id)
    })
    this.#bodies.set(id, body)
    this.#senders.announce(sender)
    this.#channel.write(records.openBody, id, method)
    return body
  }
}

function errorOf(rejection: Rejection | undefined): MetastoreError | undefined {
  return rejection && new MetastoreError(rejection.code, rejection.message)
}

type WriteRecord = (kind: number, a?: number, b?: number) => void

/** A complete message is admitted again, because a stalled sender may have lost its reservation. */
class ForwardedBody implements BodyAccount, BodyListener {
  readonly #listener: BodyListener
  readonly #write: WriteRecord
  /** How far the current message has asked to go. */
  #stage: 'idle' | 'receive' | 'run' | 'running' = 'idle'
  #isWaiting = false
  #bufferedBytes = 0

  constructor(listener: BodyListener, write: WriteRecord) {
    this.#listener = listener
    this.#write = write
  }

  setBuffered(bytes: number): void {
    if (bytes !== this.#bufferedBytes) this.#write(records.setBuffered, bytes)
    this.#bufferedBytes = bytes
  }

  admit(bytes: number, isComplete: boolean): boolean {
    if (this.#isWaiting) return false
    const stage = isComplete ? 'run' : 'receive'
    if (stage === this.#stage) return true
    this.#stage = stage
    this.#isWaiting = true
    this.#write(records.admit, bytes, Number(isComplete))
    return false
  }

  run(bytes: number): void {
    if (this.#stage !== 'run') return
    this.#stage = 'running'
    this.#write(records.runBody, bytes)
  }

  finish(): void {
    if (this.#stage !== 'running') return
    this.#stage = 'idle'
    this.#write(records.finishBody)
  }

  close(): void {
    this.#write(records.closeBody)
  }

  onAdmitted(): void {
    this.#isWaiting = false
    this.#listener.onAdmitted()
  }

  onDropped(status: CallStatus): void {
    this.close()
    this.#listener.onDropped(status)
  }
}
