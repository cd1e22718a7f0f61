import type { BodyAccount } from '../../rpc/requests/request-body.js'
import type { RequestLimits, Sender } from '../../rpc/requests/request-limits.js'
import { type Channel, records } from '../channel.js'

/** Charges an I/O thread's large requests to the process's memory budget. */
export class ThreadBodies {
  readonly #channel: Channel
  readonly #bodies = new Map<number, BodyAccount>()

  constructor(channel: Channel) {
    this.#channel = channel
  }

  open(id: number, limits: RequestLimits, sender: Sender): void {
    const body = limits.openBody(sender, {
      onAdmitted: () => this.#channel.write(records.admitted, id),
      onDropped: (status) => this.#channel.writeJson(records.dropped, id, status),
    })
    this.#bodies.set(id, body)
  }

  onRecord(kind: number, id: number, a: number, b: number): void {
    const body = this.#bodies.get(id)
    if (body === undefined) return
    if (kind === records.setBuffered) body.setBuffered(a)
    else if (kind === records.runBody) body.run(a)
    else if (kind === records.finishBody) body.finish()
    else if (kind === records.admit) {
      if (body.admit(a, b === 1)) this.#channel.write(records.admitted, id)
    } else {
      this.#bodies.delete(id)
      body.close()
    }
  }

  closeAll(): void {
    for (const body of this.#bodies.values()) body.close()
    this.#bodies.clear()
  }
}
