// Follows the references of a JSON Schema without compiling it. No verdict depends on this.

import { parseUrl } from '../../base/network/url.js'

export type SchemaObject = Readonly<Record<string, unknown>>

export interface SchemaDocument {
  /** Absolute. */
  readonly uri: string
  readonly schema: unknown
}

interface Place {
  /** The URI that the nearest `$id` gives. */
  readonly base: string
  readonly file: string
}

/** The parsed files of a schema, root first. */
export class SchemaDocuments {
  readonly #documents: readonly SchemaDocument[]
  readonly #byUri = new Map<string, unknown>()
  readonly #references = new Map<SchemaObject, Place>()
  readonly #targets = new Map<SchemaObject, unknown>()

  constructor(documents: readonly SchemaDocument[]) {
    this.#documents = documents
  }

  get root(): unknown {
    return this.#documents[0]?.schema
  }

  /** Returns what the `$ref` of `schema` points to, or undefined if it has none or is unclear. */
  referencedBy(schema: SchemaObject): unknown {
    const { $ref } = schema
    if (typeof $ref !== 'string') return undefined
    if (!this.#targets.has(schema)) this.#targets.set(schema, this.#resolve(schema, $ref))
    return this.#targets.get(schema)
  }

  #resolve(schema: SchemaObject, reference: string): unknown {
    if (this.#byUri.size === 0) this.#index()
    const place = this.#references.get(schema)
    // Files lie next to each other as their `$id`s do, but not every file has one.
    for (const base of place ? [place.base, place.file] : []) {
      const [uri = '', fragment = ''] = absolute(reference, base).split('#')
      const target = fragment.startsWith('/')
        ? follow(this.#byUri.get(uri), fragment)
        : this.#byUri.get(fragment === '' ? uri : `${uri}#${fragment}`)
      if (target !== undefined) return target
    }
    return undefined
  }

  #index(): void {
    for (const { uri, schema } of this.#documents) {
      const file = absolute(uri, uri)
      this.#byUri.set(file, schema)
      const pending = [{ value: schema, base: file }]
      for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
        const { value } = next
        const base = isSchemaObject(value) ? this.#add(value, { base: next.base, file }) : next.base
        for (const child of Object.values(value ?? {})) {
          if (typeof child === 'object') pending.push({ value: child, base })
        }
      }
    }
  }

  /** Returns the base URI within `schema`. */
  #add(schema: SchemaObject, { base: outer, file }: Place): string {
    const { $id = schema.id, $anchor, $ref } = schema
    const uri = typeof $id === 'string' ? absolute($id, outer).replace(/#$/, '') : outer
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, schema)
    const [base = ''] = uri.split('#')
    if (typeof $anchor === 'string') this.#byUri.set(`${base}#${$anchor}`, schema)
    if (typeof $ref === 'string') this.#references.set(schema, { base, file })
    return base
  }
}

export function isSchemaObject(value: unknown): value is SchemaObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Returns an own property or an item. */
export function fieldOf(value: unknown, name: string): unknown {
  const has = typeof value === 'object' && value !== null && Object.hasOwn(value, name)
  return has ? (value as SchemaObject)[name] : undefined
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

export function entriesOf(value: unknown): [string, unknown][] {
  return isSchemaObject(value) ? Object.entries(value) : []
}

/** Splits a JSON Pointer. */
export function namesOf(pointer: string): string[] {
  const names = pointer.split('/').slice(1)
  return names.map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'))
}

function absolute(reference: string, base: string): string {
  return parseUrl(reference, base)?.href ?? reference
}

function follow(document: unknown, fragment: string): unknown {
  try {
    return namesOf(decodeURIComponent(fragment)).reduce(fieldOf, document)
  } catch {
    return undefined
  }
}
