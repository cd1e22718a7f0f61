import { abridge, maxQuotedBytes } from '../encoding/quoting.js'
import { MetastoreError } from '../errors/errors.js'
import { redactUrlsIn } from '../network/redact-url.js'
import { isError } from '../runtime/realm.js'
import type { LogFields } from './logger.js'

/** Applied to every string after truncation. */
export type TextFilter = (text: string) => string

/** Fields that hold server-generated messages. Any other string may be client input. */
const sentenceFields: ReadonlySet<string> = new Set([
  'error',
  'reason',
  'problem',
  'because',
  'hint',
  'missing',
  'warning',
])
const maxItems = 32
const maxDepth = 3
/** Far more than any of our own sentences, whose remedies must arrive whole. Also limits a stack. */
const maxSentenceBytes = 4096

const unchanged: TextFilter = (text) => text

/** Converts errors to text, hides passwords in URLs, and limits lengths and nesting depth. */
export function boundFields(fields: LogFields, filter = unchanged, depth = 0): LogFields {
  const entries = Object.entries(fields).map(([name, value]) => {
    const maxBytes = sentenceFields.has(name) ? maxSentenceBytes : maxQuotedBytes
    // A hint has one step per line.
    const byLine: TextFilter = (text) => text.split('\n').map(filter).join('\n')
    return [name, boundValue(value, maxBytes, name === 'hint' ? byLine : filter, depth)]
  })
  return Object.fromEntries(entries)
}

function boundValue(value: unknown, maxBytes: number, filter: TextFilter, depth: number): unknown {
  if (typeof value === 'string') return filter(abridge(redactUrlsIn(value), maxBytes))
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return value
  if (isError(value)) return describeError(value, filter)
  if (depth === maxDepth) return '...'
  if (!Array.isArray(value)) return boundFields({ ...value }, filter, depth + 1)
  const items = value
    .slice(0, maxItems)
    .map((item) => boundValue(item, maxBytes, filter, depth + 1))
  return value.length > maxItems ? [...items, `${value.length - maxItems} more`] : items
}

/** Returns the message of an expected error and the stack of any other. */
function describeError(error: Error, filter: TextFilter): string {
  const isExpected = error instanceof MetastoreError && error.code !== 'invariant-violated'
  const text = redactUrlsIn(String(error.message))
  const message = filter(abridge(text, isExpected ? maxSentenceBytes : undefined))
  if (isExpected || typeof error.stack !== 'string') return message
  const stack = error.stack.replace(error.message, () => message)
  return abridge(stack, maxSentenceBytes).split('\n').map(filter).join('\n')
}
