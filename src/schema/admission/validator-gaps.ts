// The constructs that strict mode accepts, although Ajv lets invalid values through them.

import { exactAt } from '../../base/encoding/exact-json.js'
import { quote } from '../../base/encoding/quoting.js'
import { patternProblem } from './pattern-problem.js'
import { isObject, namesIn, type SchemaGraph, type SchemaObject, words } from './schema-graph.js'

const conditionals = words('anyOf dependencies dependentSchemas else if oneOf then')
/** These apply their subschemas to the same value. */
const inPlace = words('$ref allOf').union(conditionals)
/** These apply one subschema to several values. */
const loops = words(`additionalItems additionalProperties contains items patternProperties
  unevaluatedItems unevaluatedProperties`)
/** Rust's schemars writes these. Ajv checks only the range of int32. */
const integerFormat = /^(?:uint(?:8|16|32|64)?|int(?:8|16|64)?)$/
const comparisons = words('const enum exclusiveMaximum exclusiveMinimum maximum minimum')

/** Ajv's record of what was evaluated is right only if it is known before validation. */
const unevaluated = [
  {
    keyword: 'unevaluatedProperties',
    evaluators: words('additionalProperties properties unevaluatedProperties'),
    untracked: 'patternProperties',
    remedy: 'list all names under "properties" here, and use "additionalProperties" instead',
  },
  {
    keyword: 'unevaluatedItems',
    evaluators: words('additionalItems items prefixItems unevaluatedItems'),
    untracked: 'contains',
    remedy: 'describe all items here, and use "items" instead',
  },
]

export class ValidatorGaps {
  readonly #graph: SchemaGraph
  readonly #knowsFormat: (format: string) => boolean
  readonly #repeated: ReadonlySet<SchemaObject>

  constructor(graph: SchemaGraph, knowsFormat: (format: string) => boolean) {
    this.#graph = graph
    this.#knowsFormat = knowsFormat
    const edges = [...graph.schemas].flatMap((schema) => graph.edgesOf(schema))
    this.#repeated = graph.reach(
      edges.filter(({ keyword }) => loops.has(keyword)),
      () => true,
    )
  }

  *problems(schema: SchemaObject): Iterable<string> {
    yield* uncheckedKeywords(schema)
    yield* this.#formatProblems(schema)
    yield* nameProblems(schema)
    yield* this.#unevaluatedProblems(schema)
    for (const pattern of [schema.pattern, ...namesIn(schema.patternProperties)]) {
      const problem = typeof pattern === 'string' ? patternProblem(pattern) : undefined
      if (problem !== undefined) yield problem
    }
    for (const keyword of comparisons) {
      if (![schema[keyword]].flat().some(isInexact)) continue
      yield `${quote(keyword)} has a number that cannot be compared exactly; use at most 15 digits, or remove ${quote(keyword)}`
    }
    // An empty array inherits the verdict on the array before it.
    const { contains, minItems, minContains = 1, maxContains } = schema
    const isSimple = contains !== undefined && minContains === 1 && maxContains === undefined
    if (isSimple && !minItems && this.#repeated.has(schema)) {
      yield '"contains" can accept an empty array here; add "minItems": 1'
    }
  }

  /** Beside a pattern, as Zod writes them, these only name what the pattern checks. */
  *#formatProblems(schema: SchemaObject): Iterable<string> {
    const { format, pattern, contentEncoding } = schema
    if (pattern !== undefined) return
    if (typeof format === 'string' && integerFormat.test(format)) {
      return yield* rangeProblems(format, schema)
    }
    // Ajv's check of "byte" accepts any text that has one valid or empty line.
    if (typeof format === 'string' && (format === 'byte' || !this.#knowsFormat(format))) {
      yield `the format ${quote(format)} is not enforced; add a "pattern", or rename "format" to "x-format"`
    }
    if (contentEncoding !== undefined) {
      yield '"contentEncoding" is not enforced; add a "pattern", or rename it to "x-contentEncoding"'
    }
  }

  *#unevaluatedProblems(schema: SchemaObject): Iterable<string> {
    const graph = this.#graph
    for (const { keyword, evaluators, untracked, remedy } of unevaluated) {
      if (schema[keyword] === undefined || schema[keyword] === true) continue
      const follows = (name: string) => inPlace.has(name)
      const applied = [...graph.reach([{ keyword, target: schema }], follows)]
      const edges = applied.flatMap((each) => graph.edgesOf(each))
      const branches = edges.filter((edge) => conditionals.has(edge.keyword))
      const references = edges.filter((edge) => edge.keyword === '$ref')
      let cause: string | undefined
      if (applied.some((each) => untracked in each)) cause = quote(untracked)
      else if ([...graph.reach(branches, follows)].some((each) => hasAny(each, evaluators))) {
        cause = 'branches such as "anyOf" and "if"'
      } else if (
        references.some(({ target }) => target === undefined) ||
        graph.reach(references, (name) => !/^(?:\$defs|definitions)$/.test(name)).has(schema)
      ) {
        cause = 'a recursive "$ref"'
      }
      if (cause !== undefined) yield `${quote(keyword)} is not enforced with ${cause}; ${remedy}`
    }
  }
}

function* uncheckedKeywords(schema: SchemaObject): Iterable<string> {
  for (const keyword of ['$dynamicRef', '$recursiveRef']) {
    if (keyword in schema) yield `${quote(keyword)} is not enforced reliably; use "$ref"`
  }
  for (const keyword of ['contentMediaType', 'contentSchema']) {
    if (keyword in schema) yield `${quote(keyword)} is not enforced; rename it to "x-${keyword}"`
  }
  if ('discriminator' in schema && !('oneOf' in schema || 'anyOf' in schema)) {
    yield '"discriminator" selects no schema; list the alternatives under "oneOf", or remove it'
  }
}

/** Such a format only names the range that the bounds enforce. */
function* rangeProblems(format: string, schema: SchemaObject): Iterable<string> {
  const size = 2n ** BigInt(format.replace(/\D+/, '') || 64)
  const least = format.startsWith('u') ? 0n : -size / 2n
  const missing = Object.entries({ minimum: least, maximum: least + size - 1n })
    .filter(([name, bound]) => {
      const limit = schema[name]
      if (typeof limit !== 'number') return true
      const exact = exactAt(limit, schema, name)
      return name === 'minimum' ? exact < bound : exact > bound
    })
    .map(([name, bound]) => `"${name}": ${bound}`)
  if (missing.length > 0)
    yield `the format "${format}" is not enforced; set ${missing.join(' and ')}`
}

function* nameProblems(schema: SchemaObject): Iterable<string> {
  for (const keyword of ['properties', 'patternProperties', 'dependencies']) {
    if (!namesIn(schema[keyword]).includes('__proto__')) continue
    yield `"__proto__" under ${quote(keyword)} is not enforced; match it with "^__proto__$" under "patternProperties"`
  }
  if (isObject(schema.properties) && schema.properties.additionalProperties === false) {
    yield '"additionalProperties" under "properties" is the name of a setting; move it up one level'
  }
}

function hasAny(schema: SchemaObject, keywords: ReadonlySet<string>): boolean {
  return Object.keys(schema).some((name) => keywords.has(name))
}

/** Whether neighboring numbers with as many digits read as the same double. Integers keep their digits. */
function isInexact(value: unknown): boolean {
  if (typeof value !== 'number' || Number.isInteger(value)) return false
  return Number(value.toPrecision(15)) !== value
}
