import { abridge, escapeControls } from '../../../base/encoding/quoting.js'
import { type ErrorCode, errorCatalogue } from '../../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type AuditFields, auditFields, maxNameBytes } from './audit-fields.js'
import { onlyReads } from './audit-methods.js'
import { isAdminAction, isAdminChange } from './audit-scope.js'

/** Who made a request. */
export interface AuditOrigin {
  readonly author?: string | undefined
  readonly address?: string | undefined
  readonly reason?: string | undefined
}

export interface AuditEvent {
  /** The service and method, such as `KV.Put`. */
  readonly action: string
  /** Undefined if the member acted on its own. */
  readonly origin?: AuditOrigin | undefined
  readonly request?: unknown
  readonly response?: unknown
  /** Never the message, which can quote the request. */
  readonly error?: ErrorCode | undefined
}

export interface AuditLogOptions {
  readonly memberName: string
  /** Whether to keep only administrative changes. */
  readonly onlyAdmin?: boolean
  readonly dateMs: () => number
  /** Takes one whole line. Must not block or throw. */
  readonly write: (line: string) => void
}

export const denials: readonly ErrorCode[] = [
  'permission-denied',
  'reserved-key',
  'invalid-auth-token',
  'auth-revision-old',
  'user-name-empty',
  'login-failed',
  'no-password-user',
]

/** A write that fails with one of these statuses may still take effect. */
const uncertainStatuses: readonly string[] = ['Unavailable', 'Canceled', 'DeadlineExceeded']

/** Formats a member's audit lines. */
export class AuditLog {
  readonly #options: AuditLogOptions

  constructor(options: AuditLogOptions) {
    this.#options = options
  }

  /** Whether any request with this action can get a line. The others need not be observed. */
  covers(action: string): boolean {
    return !this.#options.onlyAdmin || isAdminAction(action)
  }

  record({ action, origin = {}, request, response, error }: AuditEvent): void {
    if (!this.covers(action)) return
    const outcome = outcomeOf(error)
    if (outcome !== 'denied' && onlyReads(action, request)) return
    const { author, address, reason } = origin
    if (this.#options.onlyAdmin) {
      const mayHaveRun = outcome === 'ok' || (outcome === 'unknown' && request !== undefined)
      if (!mayHaveRun || !isAdminChange(action, request, author)) return
    }
    const line = this.#line({
      action,
      outcome,
      error,
      author: author ? abridge(author, maxNameBytes) : undefined,
      address: address || undefined,
      reason: reason ? abridge(reason) : undefined,
      ...auditFields(action, request, response),
    })
    this.#options.write(line)
  }

  /** Runs a request that passes no interceptor, and records how it ends. */
  async recordOutcome<Response>(
    call: Omit<AuditEvent, 'response' | 'error'>,
    run: () => Response | Promise<Response>,
  ): Promise<Response> {
    let response: Response
    try {
      response = await run()
    } catch (thrown) {
      this.record({ ...call, error: codeOf(thrown) })
      throw thrown
    }
    this.record({ ...call, response })
    return response
  }

  /** Returns the line that stands for dropped ones. */
  describeGap(dropped: number): string {
    return this.#line({ action: 'Audit.Dropped', dropped })
  }

  #line(fields: AuditFields): string {
    const { memberName: member, dateMs } = this.#options
    const time = new Date(dateMs()).toISOString()
    const json = JSON.stringify({ time, member, ...fields }, (_name, value: unknown) =>
      typeof value === 'bigint' ? Number(value) : value,
    )
    return `${escapeControls(json)}\n`
  }
}

export function codeOf(thrown: unknown): ErrorCode {
  return thrown instanceof MetastoreError ? thrown.code : 'server-failed'
}

function outcomeOf(error: ErrorCode | undefined): 'ok' | 'denied' | 'failed' | 'unknown' {
  if (error === undefined) return 'ok'
  if (denials.includes(error)) return 'denied'
  if (error === 'no-leader') return 'failed'
  const mayHaveApplied = error === 'response-too-large' || error === 'server-failed'
  return mayHaveApplied || uncertainStatuses.includes(errorCatalogue[error].status)
    ? 'unknown'
    : 'failed'
}
