// Validates the tree under a prefix, as `client.config` would read it. Messages name keys and rules
// but no values, which may be secrets.

import { isUtf8 } from 'node:buffer'
import type { ErrorObject, ValidateFunction } from 'ajv'
import { fromByteString } from '../base/encoding/bytes.js'
import { excerpt, quote } from '../base/encoding/quoting.js'
import type { SchemaVerdict, StoredSetting, Violation } from '../domain/rules/schema-checker.js'
import { type ByteString, fromText, isTransferred } from '../transfer/index.js'
import {
  describeProblems,
  isFolderMarker,
  nestKeys,
  parseSetting,
  toObject,
} from '../transfer/keys/index.js'

export interface CheckedEntry extends StoredSetting {
  /** Undefined for a key that is only in the store. */
  readonly line?: number | undefined
}

const maxListed = 20

export function schemaProblems(
  validate: ValidateFunction,
  prefix: ByteString,
  entries: readonly CheckedEntry[],
): string[] {
  return problemLines(findViolations(validate, prefix, entries), entries)
}

/** Returns one line per violation, which starts with the key's place in the file or the store. */
export function problemLines(
  { violations, count }: SchemaVerdict,
  entries: readonly CheckedEntry[],
): string[] {
  const lines = violations.map(({ foundAt, message }) => {
    const entry = entries.findLast(({ key }) => key === foundAt)
    return (entry ? placeOf(entry) : '') + message
  })
  return count > lines.length ? [...lines, `and ${count - lines.length} more`] : lines
}

/** Of two entries with the same key, the later one counts. */
export function findViolations(
  validate: ValidateFunction,
  importPrefix: ByteString,
  entries: readonly CheckedEntry[],
): SchemaVerdict {
  // An export of `app` holds the folder `app/`.
  const isFolder =
    /[^/]$/.test(importPrefix) && entries.every(({ key }) => key.startsWith(`${importPrefix}/`))
  const prefix = isFolder ? `${importPrefix}/` : importPrefix
  const leaves = new Map<string, CheckedEntry>()
  for (const entry of new Map(entries.map((each) => [each.key, each])).values()) {
    const { key, value } = entry
    if (isFolderMarker(key, value) || !isTransferred(key, prefix)) continue
    if (!isUtf8(fromByteString(key))) {
      return only({ key, foundAt: key, message: `${quote(key)} is not valid UTF-8` })
    }
    leaves.set(textOf(key.slice(prefix.length)), entry)
  }
  const { tree, problems } = nestKeys(
    [...leaves].map(([key, { value }]) => [key, settingOf(fromByteString(value))] as const),
  )
  if (problems.length > 0) {
    const [first = '', ...others] = problems.flatMap(({ keys }) => keys)
    const key = others.length === 0 ? leaves.get(first)?.key : undefined
    return only({ key, message: describeProblems(problems, textOf(prefix)) })
  }
  if (validate(toObject(tree))) return { violations: [], count: 0 }
  // These only say that the errors before them occurred.
  const errors = (validate.errors ?? []).filter(
    ({ keyword }) => keyword !== 'if' && keyword !== 'propertyNames',
  )
  const listed = errors.slice(0, maxListed).map((error) => describe(error, textOf(prefix), leaves))
  const violations = [...new Map(listed.map((each) => [each.message, each])).values()]
  return { violations, count: violations.length + errors.length - listed.length }
}

function only(violation: Violation): SchemaVerdict {
  return { violations: [violation], count: 1 }
}

function describe(
  error: ErrorObject,
  prefix: string,
  leaves: ReadonlyMap<string, CheckedEntry>,
): Violation {
  const { missingProperty, additionalProperty, unevaluatedProperty, allowedValues } = error.params
  const unwanted = additionalProperty ?? unevaluatedProperty
  const child = missingProperty ?? unwanted ?? error.propertyName
  const names = error.instancePath
    .split('/')
    .slice(1)
    .map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'))
    .concat(child ?? [])
  let rule = error.message ?? 'is invalid'
  if (error.keyword === 'required') rule = 'is required'
  else if (missingProperty !== undefined) rule = `is required by ${quote(error.params.property)}`
  else if (unwanted !== undefined || error.keyword === 'false schema') rule = 'is not allowed'
  else if (error.keyword === 'enum')
    rule = `must be one of ${excerpt(JSON.stringify(allowedValues))}`
  else if (error.propertyName !== undefined) rule = `has a name that ${rule}`
  const about = (subject: string) => ({
    message: `${subject} ${rule}`,
    ...(error.keyword === 'enum' && { redacted: `${subject} must be one of the allowed values` }),
  })
  for (let length = 1; length <= names.length; length++) {
    const key = names.slice(0, length).join('/')
    const leaf = leaves.get(key)
    if (leaf === undefined) continue
    const inner = length < names.length ? ` at ${quote(`/${names.slice(length).join('/')}`)}` : ''
    if (
      error.keyword === 'type' &&
      /^-?\d+$/.test(leaf.value) &&
      !Number.isSafeInteger(+leaf.value)
    ) {
      rule += ' (an integer beyond 2^53 is read as a string)'
    }
    return { key: leaf.key, foundAt: leaf.key, ...about(quote(prefix + key) + inner) }
  }
  const path = names.join('/')
  const below = [...leaves].filter(([key]) => key.startsWith(`${path}/`)).map(([, leaf]) => leaf)
  const first = below.find(({ line }) => line !== undefined) ?? below[0]
  // Any other message names a folder, or also the key that requires this one.
  const key = error.keyword === 'required' ? fromText(prefix + path) : undefined
  return { key, foundAt: first?.key, ...about(quote(prefix + path)) }
}

function placeOf({ line }: CheckedEntry): string {
  return line === undefined ? 'stored key ' : `line ${line}: `
}

function textOf(bytes: ByteString): string {
  return fromByteString(bytes).toString()
}

function settingOf(bytes: Buffer): unknown {
  return isUtf8(bytes) ? parseSetting(bytes.toString()) : bytes
}
