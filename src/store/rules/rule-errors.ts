import type { ByteString } from '../../base/encoding/bytes.js'
import { abridge, escapeControls, maxMessageBytes } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { quotePrefix } from '../../domain/rules/quote-prefix.js'
import type { SchemaVerdict } from '../../domain/rules/schema-checker.js'

const maxViolationBytes = 512
/** Room for the counts that follow the listed violations. */
const countsBytes = 80

export interface ViolationReport {
  readonly prefix: ByteString
  readonly verdict: SchemaVerdict
  /** Whether the settings are the stored ones, rather than the result of a write. */
  readonly isStored: boolean
  /** Whether the caller may read this key or, without one, the whole prefix. */
  readonly mayRead: (key: ByteString | undefined) => boolean
}

/** Lists as many of the violations that the caller may read as fit in a message. */
export function violationError(report: ViolationReport): MetastoreError {
  const { prefix, verdict, isStored, mayRead } = report
  const subject = isStored ? 'the stored settings do not' : 'the settings would not'
  const start = `${subject} match the schema of ${quotePrefix(prefix)}: `
  const readable = verdict.violations.filter(({ key }) => mayRead(key))
  const parts: string[] = []
  let leftBytes = maxMessageBytes - Buffer.byteLength(start) - countsBytes
  const mayReadSchema = mayRead(undefined)
  for (const { message, redacted = message } of readable) {
    const part = abridge(escapeControls(mayReadSchema ? message : redacted), maxViolationBytes)
    leftBytes -= Buffer.byteLength(`${part}; `)
    if (leftBytes < 0) break
    parts.push(part)
  }
  const hidden = verdict.violations.length - readable.length
  const more = verdict.count - parts.length - hidden
  if (hidden === 1) parts.push('1 violation in keys that you may not read')
  if (hidden > 1) parts.push(`${hidden} violations in keys that you may not read`)
  if (more > 0) parts.push(`and ${more} more`)
  // Only `schema set` lists them, so a rejected write does not carry them twice.
  const fields = isStored ? { violations: parts } : undefined
  return new MetastoreError('schema-violation', start + parts.join('; '), { fields })
}

/** The key is from the caller's own request, so naming it reveals nothing. */
export function leasedSettingError(key: ByteString): MetastoreError {
  const message = `${quotePrefix(key)} is a setting under a schema, so it cannot be attached to a lease; write it without one. If it is a lock or a registration, move it out of the schema's prefix, or end its key with "/" and the lease ID or a UUID`
  return new MetastoreError('schema-violation', message)
}

export function noValidator(prefix: ByteString): MetastoreError {
  const message = `cannot check ${quotePrefix(prefix)} against its schema: this member has no schema validator`
  return new MetastoreError('schema-check-failed', message)
}

export function rateQueueFull(prefix: ByteString, rate: number): MetastoreError {
  const allowed = `${rate} ${rate === 1 ? 'write' : 'writes'} per second`
  const message = `too many writes are waiting for ${quotePrefix(prefix)}, which allows ${allowed}; slow down, or have root raise the quota (metastore quota set PREFIX --writes RATE)`
  return new MetastoreError('prefix-queue-full', message)
}

export function laneFull(prefix: ByteString): MetastoreError {
  const message = `too many writes are waiting for the schema check of ${quotePrefix(prefix)}; combine them in a transaction`
  return new MetastoreError('prefix-queue-full', message)
}

export function schemaNotFound(prefix: ByteString): MetastoreError {
  return new MetastoreError('rule-not-found', `${quotePrefix(prefix)} has no schema`)
}
