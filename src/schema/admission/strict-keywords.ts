// Asks Ajv's strict mode which keywords it would ignore. Strict mode names no place and sees only
// what it compiles, so it gets an outline of each subschema instead of the whole schema.

import type { Ajv } from 'ajv'
import { quote } from '../../base/encoding/quoting.js'
import { nearestName } from '../../base/encoding/suggestion.js'
import { messageOf } from '../../base/errors/errors.js'
import { isObject, type SchemaObject, words } from './schema-graph.js'

/** These state no rule. With an object as its value, such a name is a misplaced setting. */
const annotations = words(`$anchor $async $comment $dynamicAnchor $id $recursiveAnchor
  allowComments allowTrailingCommas comment comments defaultSnippets deprecated deprecationMessage
  descriptions doNotSuggest enumDescriptions enumItemLabels enumNames examples id javaType
  markdownDeprecationMessage markdownDescription markdownEnumDescriptions note notes
  patternErrorMessage propertyOrder readOnly suggestSortText tsEnumNames tsType unit units version
  writeOnly`)
const objectAnnotations = words(`$defs $vocabulary discriminator errorMessage example externalDocs
  xml`)
const extensionPattern = /^(?:x-|(?:ui|meta):)/i

const laterKeywords = words(`dependentRequired dependentSchemas maxContains minContains prefixItems
  unevaluatedItems unevaluatedProperties`)
const suggested = words(`$defs $ref additionalProperties allOf anyOf const contains default
  definitions dependencies description else enum examples exclusiveMaximum exclusiveMinimum format
  items maximum maxItems maxLength maxProperties minimum minItems minLength minProperties multipleOf
  not oneOf pattern patternProperties properties propertyNames required then title type
  uniqueItems`).union(laterKeywords)
const synonyms = new Map([
  ['max', 'maximum'],
  ['min', 'minimum'],
  ['regex', 'pattern'],
])

/** Each keyword of a group may be ignored without the others. */
const groups = [
  { keywords: ['if', 'then', 'else'], remedy: 'write "if" together with "then" or "else"' },
  { keywords: ['items', 'additionalItems'], remedy: 'remove "additionalItems"' },
  {
    keywords: ['contains', 'minContains', 'maxContains'],
    remedy: 'write "contains" with bounds that some arrays meet and others do not',
  },
]

export class StrictKeywords {
  readonly #ajv: Ajv
  readonly #draft: string
  readonly #verdicts = new Map<string, string | undefined>()

  /** @param ajv Has `strictSchema` set, and validates no schemas. */
  constructor(ajv: Ajv, draft: string) {
    this.#ajv = ajv
    this.#draft = draft
  }

  /** @param isReferenced Whether a `$ref` points into a value, which then holds definitions. */
  *problems(schema: SchemaObject, isReferenced: (value: unknown) => boolean): Iterable<string> {
    for (const [name, value] of Object.entries(schema)) {
      if (isAnnotation(name, value) || this.#knows(name)) continue
      if (!isReferenced(value) || laterKeywords.has(name)) yield this.#unknown(name, value)
    }
    for (const { keywords, remedy } of groups) {
      const present = keywords.filter((name) => name in schema && this.#knows(name))
      const outline = Object.fromEntries(present.map((name) => [name, outlineOf(schema[name])]))
      const problem = this.#rejection(JSON.stringify(outline), outline)
      if (problem !== undefined) yield `${problem}; ${remedy}`
    }
    yield* this.#typeProblems(schema)
  }

  /** Strict mode's own check of types also rejects a keyword without a `type`, which is enforced. */
  *#typeProblems(schema: SchemaObject): Iterable<string> {
    if (schema.type === undefined) return
    const types = [schema.type].flat().map((type) => (type === 'integer' ? 'number' : type))
    for (const name of Object.keys(schema)) {
      const applies = name === 'format' ? this.#typesOfFormat(schema.format) : this.#typesOf(name)
      if (applies.length === 0 || applies.some((type) => types.includes(type))) continue
      yield `${quote(name)} applies only to the type ${applies.join(' or ')}, which "type" excludes; correct "type", or remove ${quote(name)}`
    }
  }

  #typesOf(name: string): readonly string[] {
    const definition = this.#ajv.getKeyword(name)
    return (typeof definition === 'object' && definition.type) || []
  }

  #typesOfFormat(name: unknown): string[] {
    const format = this.#ajv.formats[String(name)]
    if (format === undefined || format === true) return []
    return [(typeof format === 'object' && 'type' in format && format.type) || 'string']
  }

  knowsFormat(format: string): boolean {
    return Object.hasOwn(this.#ajv.formats, format)
  }

  #knows(name: string): boolean {
    if (name in Object.prototype) return false
    // Ajv checks the name of an undefined keyword, and compiles nothing for it.
    return this.#rejection(`keyword ${name}`, { [name]: undefined }) === undefined
  }

  #rejection(key: string, outline: SchemaObject): string | undefined {
    return this.#verdicts.getOrInsertComputed(key, () => {
      try {
        this.#ajv.compile(outline)
        return undefined
      } catch (error) {
        return messageOf(error)
      }
    })
  }

  #unknown(name: string, value: unknown): string {
    const lacks = `${this.#draft} has no keyword ${quote(name)}`
    if (name === 'additionalItems') return `${lacks}; use "items" after "prefixItems"`
    if (laterKeywords.has(name)) {
      return `${lacks}; set "$schema" to "https://json-schema.org/draft/2020-12/schema"`
    }
    const meant = synonyms.get(name) ?? nearestName(name, suggested, '', name.length < 8 ? 1 : 2)
    const hint = meant === undefined ? '' : ` (did you mean "${meant}"?)`
    return `unknown keyword ${quote(name)}${hint}; ${isObject(value) || meant === undefined ? 'list a setting under "properties", and ' : ''}start the name of an annotation with "x-"`
  }
}

function isAnnotation(name: string, value: unknown): boolean {
  if (objectAnnotations.has(name) || extensionPattern.test(name)) return true
  return !isObject(value) && (annotations.has(name) || name.startsWith('_'))
}

/** Replaces subschemas with empty ones. */
function outlineOf(value: unknown): unknown {
  if (Array.isArray(value)) return [{}]
  return typeof value === 'number' ? value : {}
}
