// Validates the tree under a prefix, as `client.config` would read it. Messages name keys and rules
// but no values, which may be secrets.

import type { ErrorObject, ValidateFunction } from 'ajv'
import { excerpt, quote } from '../base/encoding/quoting.js'
import type { SchemaVerdict, Violation } from '../domain/rules/schema-checker.js'
import { type ByteString, fromText } from '../transfer/index.js'
import { ErrorList } from './error-list.js'
import { type CheckedEntry, readTree, type SettingsTree, textOf } from './settings-tree.js'

const maxListed = 20

export function schemaProblems(
  validate: ValidateFunction,
  prefix: ByteString,
  entries: readonly CheckedEntry[],
): string[] {
  return problemLines(findViolations(validate, readTree(prefix, entries)), entries)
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

export function findViolations(validate: ValidateFunction, tree: SettingsTree): SchemaVerdict {
  if ('violation' in tree) return { violations: [tree.violation], count: 1 }
  const { prefix, leaves, object } = tree
  if (validate(object)) return { violations: [], count: 0 }
  const errors = ErrorList.from(validate.errors ?? [])
  const listed = errors.violations
    .slice(0, maxListed)
    .map((error) => describe(error, textOf(prefix), leaves))
  const violations = [...new Map(listed.map((each) => [each.message, each])).values()]
  return { violations, count: violations.length + errors.violationCount - listed.length }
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
