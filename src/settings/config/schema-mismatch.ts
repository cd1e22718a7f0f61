import { excerpt, quote } from '../../base/encoding/quoting.js'
import { textsOf, withoutValues } from '../../client/issue-text.js'
import { type Issue, listIssues, pathOf } from '../../client/schema.js'
import { UnreadableValueError } from '../../client/values.js'
import { fieldOf, parsedValue, type Setting } from './config-tree.js'

export interface Mismatch {
  readonly issues: readonly Issue[]
  /** In the order of their prefixes. */
  readonly settings: readonly Setting[]
  /** The settings of the last good object. */
  readonly previous: readonly Setting[]
  /** Where a missing key would go. */
  readonly lastPrefix: string
  readonly revision: number
}

/** The only values of an issue's `expected` that are known not to come from the input. */
const typeName = /^(?:string|number|int|boolean|bigint|array|object|record|null|date)$/i

/**
 * Describes the first issue for a report. It leaves out the schema's message, which can quote a value
 * in any form, and the path inside a value. `key` is set if the issue is about a single key.
 */
export function mismatchSummary(mismatch: Mismatch): { key?: string; reason: string } {
  const [issue = { message: '' }] = mismatch.issues
  const path = pathOf(issue)
  const blamed = blame(path, mismatch)
  const exists = mismatch.settings.some((each) => contains(each, path) || isBelow(each, path))
  const reason = exists ? `does not match the schema${ruleOf(issue)}` : 'is missing'
  if (path.length === 0) return { reason: `the configuration ${reason}` }
  if (contains(blamed, path)) return { key: blamed.key, reason: `the value ${reason}` }
  return { reason: `${quote(path.join('/'))} ${reason}` }
}

/** zod and ArkType name the rule in `code`, and valibot in `type`. */
function ruleOf(issue: Issue): string {
  const { expected, code, type } = issue as { expected?: unknown; code?: unknown; type?: unknown }
  if (typeof expected === 'string' && typeName.test(expected)) return `: expected ${expected}`
  const rule = code ?? type
  return typeof rule === 'string' && /^[a-z_]{1,32}$/i.test(rule) ? `: rule ${rule}` : ''
}

/** Names the stored keys. It has no `cause`, because validators put the values in their issues. */
export function mismatchError(mismatch: Mismatch): UnreadableValueError {
  const { issues, settings, revision } = mismatch
  const first = blame(issues[0] ? pathOf(issues[0]) : [], mismatch)
  const reasons = listIssues(issues, (issue) => {
    const path = pathOf(issue)
    const { key, name } = blame(path, mismatch)
    const field = path.slice(name.split('/').length).join('.')
    const related = settings.filter((each) => contains(each, path) || isBelow(each, path))
    const texts = related.flatMap((each) => textsOf([parsedValue(each), each.inserted?.()]))
    const message = withoutValues(issue.message, texts)
    const reason = excerpt(field === '' ? message : `${field}: ${message}`)
    return key === first.key ? reason : `${quote(key)}: ${reason}`
  })
  const reason = `the configuration does not match the schema: ${reasons}`
  return new UnreadableValueError(first.key, revision, reason)
}

/** Finds the key that holds the value at `path`, or else one below it that has just changed. */
function blame(
  path: readonly string[],
  { settings, previous, lastPrefix }: Mismatch,
): Pick<Setting, 'key' | 'name'> {
  const last = settings.findLast((each) => isBelow(each, path) || holds(each, path))
  if (last !== undefined && !isBelow(last, path)) return last
  const before = new Map(previous.map(({ key, bytes }) => [key, bytes]))
  const current = new Set(settings.map(({ key }) => key))
  const changed = [
    ...previous.filter(({ key }) => !current.has(key)),
    ...settings.filter(({ key, bytes }) => previous.length > 0 && !before.get(key)?.equals(bytes)),
  ]
  const name = path.join('/')
  const prefix = last?.key.slice(0, -last.name.length) ?? lastPrefix
  return (
    changed.findLast((each) => contains(each, path) || isBelow(each, path)) ??
    settings.findLast((each) => contains(each, path)) ?? { key: prefix + name, name }
  )
}

function contains({ name }: Pick<Setting, 'name'>, path: readonly string[]): boolean {
  return `${path.join('/')}/`.startsWith(`${name}/`)
}

function isBelow({ name }: Setting, path: readonly string[]): boolean {
  return path.length === 0 || name.startsWith(`${path.join('/')}/`)
}

function holds(setting: Setting, path: readonly string[]): boolean {
  if (!contains(setting, path)) return false
  const inside = path.slice(setting.name.split('/').length)
  return inside.reduce(fieldOf, parsedValue(setting)) !== undefined
}
