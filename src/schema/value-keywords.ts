// Makes the keywords that compare values exact for large integers, and aware of deferred values.

import { _, type Ajv, type Code, type KeywordCxt } from 'ajv'
import { exactAt, isLarge, spellingAt } from '../base/encoding/exact-json.js'
import { assume, deferred, type Fields, validation } from './validation-state.js'

type Generate = (cxt: KeywordCxt, original: (cxt: KeywordCxt) => void) => void

/** Keeps the keyword's errors, and its place in the order. Skips one that the draft lacks. */
export function replaceCode(ajv: Ajv, keyword: string, generate: Generate): void {
  const definition = ajv.getKeyword(keyword)
  if (typeof definition !== 'object') return
  const original = 'code' in definition ? definition.code : () => {}
  const code = (cxt: KeywordCxt, type?: string) => generate(cxt, (each) => original(each, type))
  Object.assign(definition, { code })
}

/** Returns the code that calls `run` with the keyword's value, its parent and its name there. */
export function callWithValue(
  { gen, data, it }: KeywordCxt,
  run: (value: never, parent: Fields, name: string) => unknown,
): Code {
  const called = gen.scopeValue('keyword', { ref: run })
  return _`${called}(${data}, ${it.parentData}, ${it.parentDataProperty})`
}

export function useExactValues(ajv: Ajv): void {
  for (const keyword of ['maximum', 'minimum', 'exclusiveMaximum', 'exclusiveMinimum']) {
    replaceCode(ajv, keyword, limitCode)
  }
  replaceCode(ajv, 'const', (cxt, original) =>
    equalityCode(cxt, original, cxt.parentSchema, ['const']),
  )
  replaceCode(ajv, 'enum', (cxt, original) =>
    equalityCode(cxt, original, cxt.schema, Object.keys(cxt.schema)),
  )
  replaceCode(ajv, 'type', (cxt) => {
    const types = [cxt.schema].flat()
    if (!types.includes('string') || types.includes('integer') || types.includes('number')) return
    cxt.gen.if(_`typeof ${cxt.data} == "number"`, () => cxt.gen.code(callWithValue(cxt, wantText)))
  })
  replaceCode(ajv, 'uniqueItems', (cxt, original) => {
    const data = cxt.gen.const('items', callWithValue(cxt, comparableItems))
    original(Object.create(cxt, { data: { value: data } }))
  })
}

const limitCode: Generate = (cxt, original) => {
  const { keyword, schema, parentSchema } = cxt
  // Rounding moves no integer across a smaller limit.
  if (!isLarge(schema)) return original(cxt)
  const limit = exactAt(schema, parentSchema, keyword)
  const isUpper = /maximum/i.test(keyword)
  // Draft 4 has a boolean beside the limit.
  const isExclusive =
    keyword.startsWith('exclusive') ||
    parentSchema[isUpper ? 'exclusiveMaximum' : 'exclusiveMinimum'] === true
  const isWithin = (value: number, parent: Fields, name: string): boolean => {
    const exact = exactAt(value, parent, name)
    if (exact === limit) return !isExclusive
    return isUpper ? exact < limit : exact > limit
  }
  const schemaCode = spellingAt(parentSchema, keyword) ?? schema
  const spelled: KeywordCxt = Object.create(cxt, { schemaCode: { value: schemaCode } })
  spelled.pass(callWithValue(cxt, isWithin))
}

function equalityCode(
  cxt: KeywordCxt,
  original: (cxt: KeywordCxt) => void,
  allowed: Fields,
  names: readonly string[],
): void {
  const isOrdinary = (value: unknown) =>
    typeof value === 'string' ? !/^-?\d{16}/.test(value) : !isLarge(value) && !isParent(value)
  if (names.every((name) => isOrdinary(allowed[name]))) return void original(cxt)
  const isAllowed = (value: unknown, parent: Fields, name: string) =>
    names.some((each) => isEqual(value, parent, name, allowed, each))
  cxt.pass(callWithValue(cxt, isAllowed))
}

/** Compares the value at `parent[name]` with the schema's `allowed[allowedName]`. */
function isEqual(
  value: unknown,
  parent: Fields,
  name: string,
  allowed: Fields,
  allowedName: string,
): boolean {
  const expected = allowed[allowedName]
  if (value === deferred) return assume()
  if (isLarge(value)) {
    if (expected === spellingAt(parent, name)) wantText(value, parent, name)
    if (!isLarge(expected)) return false
    return exactAt(value, parent, name) === exactAt(expected, allowed, allowedName)
  }
  if (!isParent(value) || !isParent(expected)) return value === expected
  const names = Object.keys(expected)
  return (
    Array.isArray(value) === Array.isArray(expected) &&
    Object.keys(value).length === names.length &&
    names
      .map(
        (each) => Object.hasOwn(value, each) && isEqual(value[each], value, each, expected, each),
      )
      .every(Boolean)
  )
}

function wantText(value: unknown, parent: Fields, name: string): void {
  if (isLarge(value)) validation.wantedAsText.push({ parent, name })
}

/** Gives each large integer a double of its own, and makes deferred values differ. */
function comparableItems(items: Fields): unknown {
  if (!validation.hasRereadValues) return items
  const standIns = new Map<number | bigint, number>()
  const convert = (parent: Fields): unknown => {
    const entries = Object.entries(parent).map(([name, value]) => {
      if (value === deferred) return [name, Symbol()] as const
      if (!isLarge(value)) return [name, isParent(value) ? convert(value) : value] as const
      const exact = exactAt(value, parent, name)
      if (!standIns.has(exact)) standIns.set(exact, 2 ** 53 + 2 * standIns.size)
      return [name, standIns.get(exact)] as const
    })
    return Array.isArray(parent) ? entries.map(([, value]) => value) : Object.fromEntries(entries)
  }
  return convert(items)
}

export function isParent(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null
}
