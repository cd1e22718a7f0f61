// Finds every subschema, including those that Ajv never compiles, and where each is written.

import { parseUrl } from '../../base/network/url.js'

export type SchemaObject = Readonly<Record<string, unknown>>

export interface CompiledFile {
  /** Relative to the root file, for which it is empty. */
  readonly file: string
  /** The URI under which the file was requested. */
  readonly uri: string
  readonly schema: SchemaObject
  /** The unquoted YAML scalars that may or may not be meant as text, by JSON Pointer. */
  readonly ambiguous?: ReadonlyMap<string, string> | undefined
}

export interface Place {
  readonly file: string
  /** A JSON Pointer. */
  readonly pointer: string
  /** Resolves relative references. */
  readonly base: string
}

export interface Edge {
  readonly keyword: string
  /** Undefined for a `$ref` that leads out of the documents. */
  readonly target: SchemaObject | undefined
}

export const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Each holds a schema, or a list of them. */
const applicators = words(`additionalItems additionalProperties allOf anyOf contains else if items
  not oneOf prefixItems propertyNames then unevaluatedItems unevaluatedProperties`)
/** Each holds schemas under names that the author chooses. */
const schemaMaps = words(
  '$defs definitions dependencies dependentSchemas patternProperties properties',
)

export class SchemaGraph {
  readonly #places = new Map<unknown, Place>()
  readonly #byUri = new Map<string, unknown>()
  readonly #edges = new Map<SchemaObject, Edge[]>()
  /** The values that the pointer of a `$ref` passes through or ends at. */
  readonly #referenced = new Set<unknown>()

  /** @param documents Root first. */
  constructor(documents: readonly CompiledFile[], idKeyword: string) {
    for (const document of documents) this.#index(document, idKeyword)
    // The loop also visits the schemas that it adds.
    const schemas = new Set<SchemaObject>(documents.slice(0, 1).map(({ schema }) => schema))
    for (const schema of schemas) {
      const edges = this.#findEdges(schema)
      this.#edges.set(schema, edges)
      for (const { target } of edges) if (target !== undefined) schemas.add(target)
    }
  }

  get schemas(): Iterable<SchemaObject> {
    return this.#edges.keys()
  }

  placeOf(schema: SchemaObject): Place {
    return this.#places.get(schema) as Place
  }

  edgesOf(schema: SchemaObject): readonly Edge[] {
    return this.#edges.get(schema) ?? []
  }

  isReferenced(value: unknown): boolean {
    return this.#referenced.has(value)
  }

  /** The targets of `edges`, and the schemas that they lead to by keywords that `follows` accepts. */
  reach(edges: readonly Edge[], follows: (keyword: string) => boolean): Set<SchemaObject> {
    const reached = new Set<SchemaObject>(edges.flatMap(({ target }) => (target ? [target] : [])))
    for (const schema of reached) {
      for (const { keyword, target } of this.edgesOf(schema)) {
        if (target !== undefined && follows(keyword)) reached.add(target)
      }
    }
    return reached
  }

  #index({ file, uri, schema }: CompiledFile, idKeyword: string): void {
    this.#byUri.set(uri, schema)
    const pending = new Map<object, Place>([[schema, { file, pointer: '', base: uri }]])
    for (const [value, outer] of pending) {
      const { [idKeyword]: id, $anchor, $dynamicAnchor } = value as SchemaObject
      const identified = typeof id === 'string' ? absolute(id, outer.base) : undefined
      const base = identified?.replace(/#.*/, '') ?? outer.base
      if (identified !== undefined) this.#byUri.getOrInsert(identified.replace(/#$/, ''), value)
      for (const anchor of [$anchor, $dynamicAnchor]) {
        if (typeof anchor === 'string') this.#byUri.getOrInsert(`${base}#${anchor}`, value)
      }
      this.#places.set(value, { ...outer, base })
      for (const [name, child] of Object.entries(value)) {
        if (typeof child !== 'object' || child === null) continue
        const pointer = `${outer.pointer}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`
        pending.getOrInsert(child, { file, pointer, base })
      }
    }
  }

  #findEdges(schema: SchemaObject): Edge[] {
    return Object.entries(schema).flatMap(([keyword, value]): Edge[] => {
      let children: unknown[] = []
      if (keyword === '$ref' && typeof value === 'string') {
        children = [this.#resolve(value, this.placeOf(schema).base)]
        if (children[0] === undefined) return [{ keyword, target: undefined }]
      } else if (applicators.has(keyword)) children = [value].flat()
      else if (schemaMaps.has(keyword) && isObject(value)) children = Object.values(value)
      return children.filter(isObject).map((target) => ({ keyword, target }))
    })
  }

  #resolve(reference: string, base: string): unknown {
    const [resource = '', fragment = ''] = absolute(reference, base)?.split('#') ?? []
    if (/^[^/]/.test(fragment)) return this.#byUri.get(`${resource}#${fragment}`)
    let value = this.#byUri.get(resource)
    // Ajv reads "#/" as "#".
    for (const segment of fragment === '/' ? [] : fragment.split('/').slice(1)) {
      const name = decodeURIComponent(segment).replaceAll('~1', '/').replaceAll('~0', '~')
      if (!this.#places.has(value) || !Object.hasOwn(value as object, name)) return undefined
      value = (value as SchemaObject)[name]
      if (typeof value === 'object') this.#referenced.add(value)
    }
    return value
  }
}

function absolute(reference: string, base: string): string | undefined {
  return parseUrl(reference, base)?.href
}

export function isObject(value: unknown): value is SchemaObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function namesIn(map: unknown): string[] {
  return isObject(map) ? Object.keys(map) : []
}
