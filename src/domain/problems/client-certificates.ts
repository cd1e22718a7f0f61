import { formatSeconds } from '../../base/time/durations.js'
import { namingProblem, type Problem } from './kinds.js'

/** A certificate from a trusted CA that a client has presented. Times are Unix times. */
export interface ClientCertificate {
  readonly name: string
  readonly fromMs: number
  readonly untilMs: number
  /** `open` repeats while a connection lasts. `rejected` means that the certificate has expired. */
  readonly event: 'connected' | 'open' | 'closed' | 'rejected'
}

/** The use of one expiring certificate. */
interface Use {
  readonly name: string
  readonly untilMs: number
  seenMs: number
  connections: number
  /** `partial` if it made a new connection after its successor did: only some replicas have that. */
  renewal: 'none' | 'seen' | 'partial'
}

const hourMs = 3_600_000
const maxNoticeMs = 30 * 24 * hourMs
/** Shorter-lived certificates are renewed automatically, and connections routinely outlast them. */
const minLifetimeMs = 8 * 24 * hourMs
const maxCertificates = 20
const maxNameLength = 64

/**
 * The expiring or expired certificates that clients have used in the last hour. One is left out
 * sooner if its user has connected with a later one, and nobody uses it any more.
 */
export class ExpiringClients {
  readonly #uses = new Map<string, Use>()

  record({ name, fromMs, untilMs, event }: ClientCertificate, nowMs: number): void {
    if (event === 'connected') this.#noteRenewal(name, untilMs)
    const lifetimeMs = untilMs - fromMs
    const isDue =
      lifetimeMs >= minLifetimeMs && untilMs - nowMs < Math.min(lifetimeMs / 4, maxNoticeMs)
    if (!isDue && event !== 'rejected') return
    const key = `${untilMs} ${name}`
    const use = this.#uses.get(key) ?? { name, untilMs, seenMs: 0, connections: 0, renewal: 'none' }
    use.seenMs = nowMs
    if (event === 'connected') use.connections++
    if (event === 'closed') use.connections = Math.max(0, use.connections - 1)
    // A connection may be older than this record.
    if (event === 'open') use.connections ||= 1
    if (use.renewal === 'seen' && (event === 'connected' || event === 'rejected'))
      use.renewal = 'partial'
    this.#uses.delete(key)
    this.#uses.set(key, use)
    const [oldest = key] = this.#uses.keys()
    if (this.#uses.size > maxCertificates) this.#uses.delete(oldest)
  }

  problems(nowMs: number): Problem[] {
    return [...this.#uses.values()].flatMap(({ name, untilMs, seenMs, connections, renewal }) => {
      if (nowMs - seenMs > hourMs || (renewal === 'seen' && connections === 0)) return []
      const left = Math.floor((untilMs - nowMs) / 1000)
      const when = left > 0 ? `expires in ${formatSeconds(left)}` : 'has expired'
      const detail = `the certificate of client ${JSON.stringify(name.slice(0, maxNameLength))} ${when}`
      const maskedDetail = `the certificate of a client ${when}`
      return namingProblem('client-certificate-expiring', detail, { maskedDetail, user: name })
    })
  }

  #noteRenewal(name: string, untilMs: number): void {
    for (const use of this.#uses.values()) {
      if (use.name === name && use.untilMs < untilMs && use.renewal === 'none') use.renewal = 'seen'
    }
  }
}
