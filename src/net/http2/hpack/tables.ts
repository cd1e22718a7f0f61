/** The name and value are byte strings, with one code unit per byte. */
export interface HeaderField {
  readonly name: string
  readonly value: string
}

/**
 * An invalid header block or a field that cannot be encoded. An invalid block closes the connection
 * with COMPRESSION_ERROR.
 */
export class HpackError extends Error {
  override readonly name = 'HpackError'
}

const fieldOverheadBytes = 32

/** A field's size in the dynamic table (RFC 7541, 4.1) and in a header list (RFC 9113, 10.5.1). */
export function fieldBytes(field: HeaderField): number {
  return field.name.length + field.value.length + fieldOverheadBytes
}

/** The static table indexes of a name and its values. */
interface StaticName {
  readonly index: number
  readonly values: ReadonlyMap<string, number>
}

const rows: readonly (readonly [name: string, value?: string])[] = [
  [':authority'],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  [':status', '200'],
  [':status', '204'],
  [':status', '206'],
  [':status', '304'],
  [':status', '400'],
  [':status', '404'],
  [':status', '500'],
  ['accept-charset'],
  ['accept-encoding', 'gzip, deflate'],
  ['accept-language'],
  ['accept-ranges'],
  ['accept'],
  ['access-control-allow-origin'],
  ['age'],
  ['allow'],
  ['authorization'],
  ['cache-control'],
  ['content-disposition'],
  ['content-encoding'],
  ['content-language'],
  ['content-length'],
  ['content-location'],
  ['content-range'],
  ['content-type'],
  ['cookie'],
  ['date'],
  ['etag'],
  ['expect'],
  ['expires'],
  ['from'],
  ['host'],
  ['if-match'],
  ['if-modified-since'],
  ['if-none-match'],
  ['if-range'],
  ['if-unmodified-since'],
  ['last-modified'],
  ['link'],
  ['location'],
  ['max-forwards'],
  ['proxy-authenticate'],
  ['proxy-authorization'],
  ['range'],
  ['referer'],
  ['refresh'],
  ['retry-after'],
  ['server'],
  ['set-cookie'],
  ['strict-transport-security'],
  ['transfer-encoding'],
  ['user-agent'],
  ['vary'],
  ['via'],
  ['www-authenticate'],
]

/** The static table (RFC 7541, appendix A). HPACK indexes start at 1. */
export const staticTable: readonly HeaderField[] = rows.map(([name, value = '']) => ({
  name,
  value,
}))

/** The entries of {@link staticTable} by name. `index` is that of the first entry with the name. */
const staticNames: ReadonlyMap<string, StaticName> = byName(staticTable)

function byName(fields: readonly HeaderField[]): Map<string, StaticName> {
  const names = new Map<string, { index: number; values: Map<string, number> }>()
  for (const [offset, { name, value }] of fields.entries()) {
    const index = offset + 1
    const known = names.get(name)
    if (known === undefined) names.set(name, { index, values: new Map([[value, index]]) })
    else known.values.set(value, index)
  }
  return names
}

const initialCapacity = 16

/** The dynamic table size until SETTINGS_HEADER_TABLE_SIZE changes it (RFC 9113, 6.5.2). */
export const defaultTableBytes = 4096

/**
 * The HPACK dynamic table: the most recent fields that fit in `maxBytes`. A ring buffer makes
 * insertion and eviction O(1).
 */
export class DynamicTable {
  #slots: (HeaderField | undefined)[] = emptySlots(initialCapacity)
  /** The slot of the newest field. */
  #newest = 0
  #length = 0
  #bytes = 0
  #maxBytes: number
  #version = 0
  readonly #onEvicted: (field: HeaderField) => void

  constructor(maxBytes: number, onEvicted: (field: HeaderField) => void = () => {}) {
    this.#maxBytes = maxBytes
    this.#onEvicted = onEvicted
  }

  get maxBytes(): number {
    return this.#maxBytes
  }

  /** Changes whenever the table does. */
  get version(): number {
    return this.#version
  }

  /** Age 0 is the newest field. Returns undefined if out of range. */
  at(age: number): HeaderField | undefined {
    if (age >= this.#length) return undefined
    return this.#slots[(this.#newest - age) & (this.#slots.length - 1)]
  }

  /** Evicts old fields to make space. A field larger than the table empties it. */
  insert(field: HeaderField): void {
    const bytes = fieldBytes(field)
    this.#evictTo(this.#maxBytes - bytes)
    if (bytes > this.#maxBytes) return
    if (this.#length === this.#slots.length) this.#grow()
    this.#newest = (this.#newest + 1) & (this.#slots.length - 1)
    this.#slots[this.#newest] = field
    this.#length += 1
    this.#bytes += bytes
    this.#version += 1
  }

  resize(maxBytes: number): void {
    if (maxBytes === this.#maxBytes) return
    this.#maxBytes = maxBytes
    this.#version += 1
    this.#evictTo(maxBytes)
  }

  #evictTo(bytes: number): void {
    while (this.#length > 0 && this.#bytes > bytes) {
      const slot = (this.#newest - this.#length + 1) & (this.#slots.length - 1)
      const field = this.#slots[slot] as HeaderField
      this.#slots[slot] = undefined
      this.#length -= 1
      this.#bytes -= fieldBytes(field)
      this.#version += 1
      this.#onEvicted(field)
    }
  }

  #grow(): void {
    const slots = emptySlots(this.#slots.length * 2)
    for (let age = 0; age < this.#length; age++) slots[this.#length - 1 - age] = this.at(age)
    this.#slots = slots
    this.#newest = this.#length - 1
  }
}

function emptySlots(capacity: number): (HeaderField | undefined)[] {
  return new Array<HeaderField | undefined>(capacity).fill(undefined)
}

/** The dynamic table entries for one name, identified by their stable insertion numbers. */
interface DynamicName {
  newest: number
  readonly values: Map<string, number>
}

/** Looks up field indexes in the static and dynamic tables in constant time. */
export class EncoderTable {
  readonly #table: DynamicTable
  readonly #names = new Map<string, DynamicName>()
  #insertions = 0

  constructor(maxBytes: number) {
    this.#table = new DynamicTable(maxBytes, (field) => this.#forget(field))
  }

  get maxBytes(): number {
    return this.#table.maxBytes
  }

  /** Returns the index of an exact match, or 0. */
  indexOf({ name, value }: HeaderField): number {
    const known = staticNames.get(name)?.values.get(value)
    if (known !== undefined) return known
    const inTable = this.#names.get(name)?.values.get(value)
    return inTable === undefined ? 0 : this.#indexOfInsertion(inTable)
  }

  /** The index of any field with the name, or 0. */
  indexOfName(name: string): number {
    const known = staticNames.get(name)
    if (known !== undefined) return known.index
    const inTable = this.#names.get(name)
    return inTable === undefined ? 0 : this.#indexOfInsertion(inTable.newest)
  }

  /** Whether the field is small enough for the dynamic table. */
  fits(field: HeaderField): boolean {
    return fieldBytes(field) <= this.#table.maxBytes
  }

  /** The field must {@link fits | fit} and must not already be in the table. */
  insert({ name, value }: HeaderField): void {
    this.#table.insert({ name, value })
    const insertion = this.#insertions++
    const inTable = this.#names.get(name)
    if (inTable === undefined) {
      this.#names.set(name, { newest: insertion, values: new Map([[value, insertion]]) })
    } else {
      inTable.newest = insertion
      inTable.values.set(value, insertion)
    }
  }

  resize(maxBytes: number): void {
    this.#table.resize(maxBytes)
  }

  #indexOfInsertion(insertion: number): number {
    return staticTable.length + this.#insertions - insertion
  }

  /** Eviction is FIFO, so `newest` stays valid until the name's last entry is evicted. */
  #forget({ name, value }: HeaderField): void {
    const inTable = this.#names.get(name)
    inTable?.values.delete(value)
    if (inTable?.values.size === 0) this.#names.delete(name)
  }
}
