// Finds the mistakes that leave a valid JSON Schema without effect. This file does not load Ajv.

import { quote } from '../base/encoding/quoting.js'
import { nearestName } from '../base/encoding/suggestion.js'

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Each holds a schema, or a list of them. */
const applicators = words(`additionalItems additionalProperties allOf anyOf contains contentSchema
  else if items not oneOf prefixItems propertyNames then unevaluatedItems unevaluatedProperties`)
/** Each holds schemas under names that the author chooses. */
const schemaMaps = words(
  '$defs definitions dependencies dependentSchemas patternProperties properties',
)
/** The keywords of drafts 4 to 2020-12, and of ajv-formats. */
const keywords = words(`$anchor $comment $dynamicAnchor $dynamicRef $id $recursiveAnchor
  $recursiveRef $ref $schema $vocabulary const contentEncoding contentMediaType default
  dependentRequired deprecated description enum examples exclusiveMaximum exclusiveMinimum format
  formatExclusiveMaximum formatExclusiveMinimum formatMaximum formatMinimum id maxContains maximum
  maxItems maxLength maxProperties minContains minimum minItems minLength minProperties multipleOf
  pattern readOnly required title type uniqueItems writeOnly`)
  .union(applicators)
  .union(schemaMaps)
/** Common extensions. Others pass too, unless they resemble a keyword. */
const extensions = words(`comment comments descriptions discriminator errorMessage example
  markdownDescription note nullable when`)
const extensionPattern = /^(?:x-|_)|:/i

const maxProblems = 5

type SchemaObject = Readonly<Record<string, unknown>>

/**
 * Returns the first misspelled keywords, or else that the root has no keyword at all.
 * @param documents The parsed files of a schema, root first.
 */
export function keywordProblems(documents: readonly unknown[]): string[] {
  const referenced = pointerSegments(documents)
  const problems = new Set<string>()
  // The loop also visits the schemas that it adds.
  const schemas = new Set(documents.filter(isObject))
  for (const schema of schemas) {
    const names = Object.keys(schema)
    // A `$ref` can point into a plain map of schemas, whose names are not keywords.
    const isMap = !names.some(isKnown) && names.some((name) => referenced.has(name))
    for (const [name, value] of Object.entries(schema)) {
      const isContainer = !isKnown(name) && (isMap || referenced.has(name))
      for (const child of isContainer ? [value] : subschemas(name, value)) {
        if (isObject(child)) schemas.add(child)
      }
      if (isContainer || isKnown(name) || problems.size === maxProblems) continue
      const meant = nearestName(name, keywords, '', name.length < 8 ? 1 : 2)
      if (meant) problems.add(`unknown keyword ${quote(name)} (did you mean "${meant}"?)`)
    }
  }
  return problems.size > 0 ? [...problems] : rootProblems(documents[0])
}

function rootProblems(root: unknown): string[] {
  const names = isObject(root) ? Object.keys(root) : []
  if (names.length === 0 || names.some(isKnown)) return []
  return [
    `it has no JSON Schema keyword, only names such as ${quote(names[0] ?? '')}, so it accepts anything; pass the schema rather than the settings, and list settings under "properties"`,
  ]
}

function subschemas(keyword: string, value: unknown): unknown[] {
  if (applicators.has(keyword)) return [value].flat()
  return schemaMaps.has(keyword) && isObject(value) ? Object.values(value) : []
}

/** The names in the JSON Pointers of all references. */
function pointerSegments(documents: readonly unknown[]): Set<string> {
  const segments = new Set<string>()
  const values = new Set(documents)
  for (const value of values) {
    if (typeof value !== 'object' || value === null) continue
    for (const [name, child] of Object.entries(value)) {
      values.add(child)
      if (name !== '$ref' || typeof child !== 'string') continue
      for (const segment of child.split('#/')[1]?.split('/') ?? []) segments.add(segment)
    }
  }
  return segments
}

function isKnown(name: string): boolean {
  return keywords.has(name) || extensions.has(name) || extensionPattern.test(name)
}

function isObject(value: unknown): value is SchemaObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
