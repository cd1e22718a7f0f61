// Says what a finding expects, and under which condition. It quotes the schema, but never the data.

import type { ErrorObject } from 'ajv'
import { fieldOf, listOf, namesOf, type SchemaDocuments } from '../domain/rules/schema-documents.js'
import {
  argumentOf,
  type Clause,
  clausesOf,
  isSame,
  jsonOf,
  predicateOf,
  typesOf,
} from './clauses.js'
import type { Condition, Finding } from './findings.js'

const maxAlternatives = 5
const maxPerAlternative = 2
const maxConditions = 3

const formatExamples = new Map([
  ['date', '2030-12-31'],
  ['time', '23:59:00Z'],
  ['date-time', '2030-12-31T23:59:00Z'],
  ['duration', 'PT30S'],
  ['email', 'name@example.com'],
  ['hostname', 'db.example.com'],
  ['ipv4', '192.0.2.1'],
  ['ipv6', '2001:db8::1'],
  ['uri', 'https://example.com/path'],
])

export type Names = readonly string[]

export interface Wording {
  /** The path of the value at fault. */
  readonly names: Names
  /** Follows the name of that value, as in `must be <= 50`. */
  readonly rule: string
  /** Replaces a `rule` that has values of the schema or other names. */
  readonly redacted?: string | undefined
  /** The other values that `rule` mentions. */
  readonly others?: readonly Names[]
}

export interface WordingContext {
  readonly documents: SchemaDocuments
  readonly data: unknown
  /** Quotes a path as a key. */
  nameOf(names: Names): string
}

export function wordingOf(finding: Finding, context: WordingContext, isNested = false): Wording {
  const { error } = finding
  const names = namesOf(error.instancePath)
  const conditions = finding.conditions.slice(-maxConditions)
  const { property, missingProperty } = error.params
  if (missingProperty !== undefined && property !== undefined) {
    conditions.push({ schema: { required: [property] }, names, holds: true })
  }
  let wording = compoundRule(finding, names, context, isNested) ?? simpleRule(error, names)
  if (error.propertyName !== undefined) {
    const { rule, redacted } = wording
    wording = {
      names: [...names, error.propertyName],
      rule: `has a name that ${rule}`,
      redacted: redacted && `has a name that ${redacted}`,
    }
  }
  for (const condition of conditions) {
    wording = withCondition(wording, clausesAt(condition, context), condition.holds, context)
  }
  return wording
}

function simpleRule(
  { keyword, params, message, parentSchema }: ErrorObject,
  names: Names,
): Wording {
  const { missingProperty, additionalProperty, unevaluatedProperty, limit } = params
  const unwanted = additionalProperty ?? unevaluatedProperty
  if (missingProperty !== undefined)
    return { names: [...names, missingProperty], rule: 'is required' }
  if (unwanted !== undefined) return { names: [...names, unwanted], rule: 'is not allowed' }
  const size = (bound: string, one: string, many = `${one}s`) => ({
    names,
    rule: `must have ${bound} ${limit} ${limit === 1 ? one : many}`,
  })
  const bound = keyword.startsWith('min') ? 'at least' : 'at most'
  switch (keyword) {
    case 'false schema':
      return { names, rule: 'is not allowed' }
    case 'const': {
      const rule = `must be ${argumentOf(parentSchema, keyword)}`
      return { names, rule, redacted: 'must be the value that the schema specifies' }
    }
    case 'enum': {
      const rule = `must be one of ${jsonOf(params.allowedValues)}`
      return { names, rule, redacted: 'must be one of the allowed values' }
    }
    case 'type':
      return { names, rule: `must be ${typesOf(params.type)}` }
    case 'format': {
      const example = formatExamples.get(params.format)
      return { names, rule: `${message}${example ? `, such as ${example}` : ''}` }
    }
    case 'uniqueItems': {
      const [first, second] = [params.i, params.j].sort((a, b) => a - b)
      return { names, rule: `must have unique items, but items ${first} and ${second} are equal` }
    }
    case 'minLength':
    case 'maxLength':
      return size(bound, 'character')
    case 'minProperties':
    case 'maxProperties':
      return size(bound, 'property', 'properties')
    case 'minItems':
    case 'maxItems':
    case 'items':
    case 'additionalItems':
    case 'unevaluatedItems':
      return size(bound, 'item')
    default:
      return { names, rule: message ?? 'is invalid' }
  }
}

/** Words the keywords that hold other schemas. */
function compoundRule(
  { error, branches }: Finding,
  names: Names,
  context: WordingContext,
  isNested: boolean,
): Wording | undefined {
  const { keyword, schema, params } = error
  if (keyword === 'not') {
    const clauses = clausesAt({ schema, names }, context)
    const last = clauses.pop()
    if (last === undefined) return { names, rule: 'is not allowed' }
    const rule = `must not ${last.verb} ${last.object}${last.isVacuous ? ' or be unset' : ''}`
    const redacted = 'is not allowed as it is'
    return withCondition({ names: last.names, rule, redacted }, clauses, true, context)
  }
  if (keyword === 'contains') {
    const { minContains: min, maxContains: max } = params
    const range = max === undefined ? `at least ${min}` : min === max ? min : `${min} to ${max}`
    const start = `must contain ${range} ${(max ?? min) === 1 ? 'item' : 'items'}`
    const parts = clausesOf(context.documents, schema, [], undefined).map((clause) => {
      const subject = clause.names.length === 0 ? 'the item' : jsonOf(clause.names.join('/'))
      return `${subject} ${predicateOf({ ...clause, isVacuous: false })}`
    })
    if (parts.length === 0) return { names, rule: start }
    const redacted = `${start} of the kind that the schema specifies`
    return { names, rule: `${start} where ${parts.join(' and ')}`, redacted }
  }
  if (keyword !== 'anyOf' && keyword !== 'oneOf') return undefined
  const redacted = `must match ${keyword === 'oneOf' ? 'exactly ' : ''}one of the schema's alternatives`
  if (Array.isArray(params.passingSchemas)) {
    const matched = params.passingSchemas.map((at: number) =>
      clausesAt({ schema: listOf(schema)[at], names }, context),
    )
    const parts = matched.map((each) => `(${sentenceOf(each, names, context) || 'anything'})`)
    const rule = `must match only one alternative, but matches both ${parts.join(' and ')}`
    return { names, rule, redacted, others: matched.flat().map((each) => each.names) }
  }
  if (isNested || branches.length === 0 || branches.some((each) => each.length === 0)) {
    return { names, rule: `must match one of ${jsonOf(schema)}`, redacted }
  }
  return { ...alternativesOf(branches, names, context), redacted }
}

function alternativesOf(
  branches: Finding['branches'],
  names: Names,
  context: WordingContext,
): Wording {
  const shown = branches
    .slice(0, maxAlternatives)
    .map((each) => each.slice(0, maxPerAlternative).map((one) => wordingOf(one, context, true)))
  const others = shown.flat().flatMap((each) => [each.names, ...(each.others ?? [])])
  const isOneValue = others.every((each) => isSame(each, names))
  const textOf = (each: Wording) =>
    isOneValue ? each.rule : `${context.nameOf(each.names)} ${each.rule}`
  const parts = [...new Set(shown.map((each) => each.map(textOf).join(' and ')))]
  const more = branches.length - shown.length
  const rest = more > 0 ? [`must match one of ${more} more`] : []
  if (isOneValue) return { names, rule: [...parts, ...rest].join(', or ') }
  const listed = [...parts.map((part) => `(${part})`), ...(more > 0 ? [`${more} more`] : [])]
  return { names, rule: `must match one alternative: ${listed.join(' or ')}`, others }
}

function withCondition(
  wording: Wording,
  clauses: readonly Clause[],
  holds: boolean,
  context: WordingContext,
): Wording {
  if (clauses.length === 0) return wording
  const { names, rule, redacted = rule, others = [] } = wording
  const hidden = ' under a condition of the schema'
  const isFirst = !redacted.endsWith(hidden)
  const link = `${isFirst ? '' : ', and'} ${holds ? 'when' : 'unless'}`
  return {
    names,
    rule: `${rule}${link} ${sentenceOf(clauses, names, context)}`,
    redacted: isFirst ? redacted + hidden : redacted,
    others: [...others, ...clauses.map((each) => each.names)],
  }
}

function clausesAt(
  { schema, names }: Omit<Condition, 'holds'>,
  { documents, data }: WordingContext,
): Clause[] {
  return clausesOf(documents, schema, names, names.reduce(fieldOf, data))
}

function sentenceOf(clauses: readonly Clause[], subject: Names, context: WordingContext): string {
  const nameOf = ({ names }: Clause) => (isSame(names, subject) ? 'it' : context.nameOf(names))
  return clauses.map((clause) => `${nameOf(clause)} ${predicateOf(clause)}`).join(' and ')
}
