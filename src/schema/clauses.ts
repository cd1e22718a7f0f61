// Puts the schema of an `if`, a `not` or a `contains` into words.

import { spellingAt, stringifyExactJson } from '../base/encoding/exact-json.js'
import { excerpt, quote } from '../base/encoding/quoting.js'
import {
  entriesOf,
  fieldOf,
  isSchemaObject,
  listOf,
  type SchemaDocuments,
} from '../domain/rules/schema-documents.js'

const maxClauses = 4
const maxSteps = 50
const maxValues = 100

const presentTense = { be: 'is', match: 'matches' }
const comparisons = new Map([
  ['minimum', '>='],
  ['maximum', '<='],
  ['exclusiveMinimum', '>'],
  ['exclusiveMaximum', '<'],
])
const annotation =
  /^(?:\$(?:id|schema|anchor|comment|defs)|id|definitions|title|description|default|examples|x-.*)$/

/** A statement about one value, such as `be` `"prod"`. */
export interface Clause {
  readonly names: readonly string[]
  readonly verb: keyof typeof presentTense
  readonly object: string
  /** The value is absent, which satisfies any schema under `properties`. */
  readonly isVacuous?: boolean
}

export function predicateOf({ verb, object, isVacuous }: Clause): string {
  return `${presentTense[verb]} ${object}${isVacuous ? ' or is unset' : ''}`
}

export function jsonOf(value: unknown): string {
  const isLong = Array.isArray(value) && value.length > maxValues
  return excerpt(stringifyExactJson(isLong ? value.slice(0, maxValues) : value))
}

/** Keeps the digits of a large integer. */
export function argumentOf(schema: object | undefined, keyword: string): string {
  return excerpt(spellingAt(schema, keyword) ?? '') || jsonOf(fieldOf(schema, keyword))
}

export function typesOf(type: unknown): string {
  return [type].flat().join(' or ')
}

/**
 * Returns statements that all hold if `value` matches `schema`. One that is too complex for that
 * is quoted as JSON.
 */
export function clausesOf(
  documents: SchemaDocuments,
  schema: unknown,
  names: readonly string[],
  value: unknown,
): Clause[] {
  const clauses: Clause[] = []
  const present: (readonly string[])[] = []
  const pending = [{ schema, names, value }]
  // The loop also visits what it adds.
  for (const at of pending) {
    const isVacuous = at.value === undefined && at.names.length > names.length
    const add = (verb: Clause['verb'], object: string) =>
      clauses.push({ names: at.names, verb, object, isVacuous })
    if (at.schema === false) add('be', 'unset')
    if (!isSchemaObject(at.schema)) continue
    const referenced = documents.referencedBy(at.schema)
    for (const [keyword, argument] of Object.entries(at.schema)) {
      const comparison = comparisons.get(keyword)
      const isImplied = keyword === 'type' && argument === 'object' && 'properties' in at.schema
      if (annotation.test(keyword) || isImplied) continue
      if (keyword === 'const') add('be', argumentOf(at.schema, keyword))
      else if (keyword === 'enum') add('be', `one of ${jsonOf(argument)}`)
      else if (keyword === 'type') add('be', typesOf(argument))
      else if (keyword === 'pattern' || keyword === 'format')
        add('match', `${keyword} ${quote(String(argument))}`)
      else if (comparison && typeof argument === 'number')
        add('be', `${comparison} ${argumentOf(at.schema, keyword)}`)
      else if (keyword === '$ref' && referenced !== undefined)
        pending.push({ ...at, schema: referenced })
      else if (keyword === 'required')
        for (const name of listOf(argument)) present.push([...at.names, String(name)])
      else if (keyword === 'allOf')
        for (const inner of listOf(argument)) pending.push({ ...at, schema: inner })
      else if (keyword === 'properties') {
        for (const [name, inner] of entriesOf(argument))
          pending.push({
            schema: inner,
            names: [...at.names, name],
            value: fieldOf(at.value, name),
          })
      } else add('match', jsonOf({ [keyword]: argument }))
      if (clauses.length > maxClauses || pending.length + present.length > maxSteps) return quoted()
    }
  }
  const isRequired = (clause: Clause) => present.some((path) => isSame(path, clause.names))
  const result = present
    .filter((path) => !clauses.some((each) => isSame(path, each.names.slice(0, path.length))))
    .map((path): Clause => ({ names: path, verb: 'be', object: 'set' }))
    .concat(
      clauses.map((each) =>
        isRequired(each) || each.object === 'unset' ? { ...each, isVacuous: false } : each,
      ),
    )
  return result.length > maxClauses ? quoted() : result

  function quoted(): Clause[] {
    return [{ names, verb: 'match', object: jsonOf(schema) }]
  }
}

export function isSame(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((name, at) => name === right[at])
}
