// The rules that are valid JSON Schema, but that no settings can meet or violate at the top level.

import { quote } from '../../base/encoding/quoting.js'
import { namesIn, type SchemaGraph, type SchemaObject, words } from './schema-graph.js'

const definitions = words('$defs definitions')
/** These apply their subschemas to the same value. */
const inPlace = words('$ref allOf anyOf dependencies dependentSchemas else if not oneOf then')
const objectRules = words(`additionalProperties const dependentRequired enum maxProperties
  minProperties patternProperties properties propertyNames required
  unevaluatedProperties`).union(inPlace)

const path = /[^/]\/[^/]/
/** Starts with a literal folder, and has no alternative. */
const pathPattern = /^\^?[\w.-]+\\?\/[^|]*$/

export class RootProblems {
  readonly #root: SchemaObject
  /** The schemas that see only the prefix's own object. A JSON value below it can have any names. */
  readonly #topLevel: ReadonlySet<SchemaObject>

  constructor(graph: SchemaGraph, root: SchemaObject) {
    this.#root = root
    const applied = graph.reach([{ keyword: '$ref', target: root }], (name) => inPlace.has(name))
    const descending = [...applied]
      .flatMap((schema) => graph.edgesOf(schema))
      .filter(({ keyword }) => !inPlace.has(keyword) && !definitions.has(keyword))
    this.#topLevel = applied.difference(graph.reach(descending, (name) => !definitions.has(name)))
  }

  *problems(schema: SchemaObject): Iterable<string> {
    if (schema === this.#root) yield* unusedDefinitions(schema)
    if (!this.#topLevel.has(schema)) return
    const paths = [
      ...namesIn(schema.properties).filter((name) => path.test(name)),
      ...namesIn(schema.patternProperties).filter((name) => pathPattern.test(name)),
    ]
    for (const name of paths) {
      yield `${quote(name)} matches no setting, because keys are split at "/"; give each folder its own "properties"`
    }
  }
}

/** Generators write such a file unless they are told the root type. */
function* unusedDefinitions(root: SchemaObject): Iterable<string> {
  if (Object.keys(root).some((name) => objectRules.has(name))) return
  for (const keyword of definitions) {
    if (namesIn(root[keyword]).length === 0) continue
    yield `nothing uses "${keyword}"; add "$ref": "#/${keyword}/NAME" with the one that describes the settings`
  }
}
