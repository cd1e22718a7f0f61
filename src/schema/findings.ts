// Ajv reports a flat list of errors. Walking the schema along their paths recovers the condition
// under which each one applies, and the alternative that it belongs to.

import type { ErrorObject } from 'ajv'
import {
  entriesOf,
  fieldOf,
  isSchemaObject,
  listOf,
  namesOf,
  type SchemaDocuments,
  type SchemaObject,
} from '../domain/rules/schema-documents.js'
import { isSummary } from './error-list.js'

/** Beyond these, an error is reported without its conditions. */
const maxSteps = 20_000
const maxDepth = 100

export interface Condition {
  readonly schema: unknown
  /** The path of the value that `schema` tests. */
  readonly names: readonly string[]
  /** False for an `else`. */
  readonly holds: boolean
}

export interface Finding {
  readonly error: ErrorObject
  readonly conditions: readonly Condition[]
  /** For `anyOf` and `oneOf`, why each alternative fails. */
  readonly branches: readonly (readonly Finding[])[]
}

/** A value that has errors, or contains one that has. */
interface Site {
  readonly names: readonly string[]
  readonly value: unknown
  readonly errors: ErrorObject[]
  readonly children: Map<string, Site>
}

/** Returns findings in the order of the errors. Those within alternatives are not listed again. */
export function findingsOf(
  errors: readonly ErrorObject[],
  documents: SchemaDocuments,
  data: unknown,
): Finding[] {
  const walk = new Walk(documents)
  const found = new Map<ErrorObject, Finding>()
  for (const finding of walk.visit(documents.root, siteOf(errors, data), [], 0)) {
    const known = found.get(finding.error)?.conditions.length ?? Number.POSITIVE_INFINITY
    if (finding.conditions.length < known) found.set(finding.error, finding)
  }
  const unexplained = (error: ErrorObject): Finding[] =>
    walk.reached.has(error) || isSummary(error) ? [] : [{ error, conditions: [], branches: [] }]
  return errors.flatMap((error) => found.get(error) ?? unexplained(error))
}

function siteOf(errors: readonly ErrorObject[], data: unknown): Site {
  const root: Site = { names: [], value: data, errors: [], children: new Map() }
  for (const error of errors) {
    const names = namesOf(error.instancePath)
    if (names.length > maxDepth) continue
    let site = root
    for (const name of names) {
      const child: Site = site.children.get(name) ?? {
        names: [...site.names, name],
        value: fieldOf(site.value, name),
        errors: [],
        children: new Map(),
      }
      site.children.set(name, child)
      site = child
    }
    site.errors.push(error)
  }
  return root
}

class Walk {
  readonly reached = new Set<ErrorObject>()
  readonly #documents: SchemaDocuments
  #steps = 0

  constructor(documents: SchemaDocuments) {
    this.#documents = documents
  }

  visit(schema: unknown, site: Site, conditions: readonly Condition[], depth: number): Finding[] {
    if (schema === undefined || depth > maxDepth || ++this.#steps > maxSteps) return []
    const { names, value } = site
    const visit = (inner: unknown, at = site, under = conditions) =>
      this.visit(inner, at, under, depth + 1)
    const visitIf = (inner: unknown, test: unknown, holds: boolean) =>
      visit(inner, site, [...conditions, { schema: test, names, holds }])
    const own = site.errors.filter(({ parentSchema }) => parentSchema === schema)
    const findings = own.flatMap((error): Finding[] => {
      this.reached.add(error)
      const { keyword, params } = error
      if (keyword === 'if') {
        const clause: string = params.failingKeyword
        return visitIf(fieldOf(schema, clause), error.schema, clause === 'then')
      }
      if (keyword === 'propertyNames') return visit(error.schema)
      // No single item is at fault, so this only accounts for their errors.
      if (keyword === 'contains')
        for (const item of site.children.values()) visit(error.schema, item)
      const alternatives = keyword === 'anyOf' || keyword === 'oneOf' ? listOf(error.schema) : []
      return [{ error, conditions, branches: alternatives.map((each) => visit(each, site, [])) }]
    })
    if (!isSchemaObject(schema)) return findings
    const always = [this.#documents.referencedBy(schema), ...listOf(schema.allOf)]
    const dependent = [schema.dependentSchemas, schema.dependencies]
      .flatMap(entriesOf)
      .filter(([name]) => fieldOf(value, name) !== undefined)
    return findings.concat(
      always.flatMap((inner) => visit(inner)),
      dependent.flatMap(([name, inner]) => visitIf(inner, { required: [name] }, true)),
      [...site.children].flatMap(([name, child]) =>
        childSchemas(schema, name, Array.isArray(value)).flatMap((inner) => visit(inner, child)),
      ),
    )
  }
}

/** May return too many, which is harmless: a schema that did not apply has no errors. */
function childSchemas(schema: SchemaObject, name: string, isItem: boolean): unknown[] {
  if (isItem) {
    const isTuple = Array.isArray(schema.items)
    const listed = fieldOf(isTuple ? schema.items : schema.prefixItems, name)
    return [listed ?? (isTuple ? schema.additionalItems : schema.items) ?? schema.unevaluatedItems]
  }
  const named = fieldOf(schema.properties, name)
  const byPattern = entriesOf(schema.patternProperties).map(([, inner]) => inner)
  return [named ?? schema.additionalProperties ?? schema.unevaluatedProperties, ...byPattern]
}
