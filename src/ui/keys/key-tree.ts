import { type Bytes, fromBase64, toBase64 } from '../base/bytes.js'
import type { KeyEntry, KeyValue } from '../base/messages.js'
import type { Server } from '../base/server.js'

/** A key, or a folder of keys. */
export interface Entry {
  readonly name: Bytes
  /** The number of keys in a folder, or 0 for a key. */
  readonly count: number
  readonly modRevision: number
  readonly hasLease: boolean
}

/** What the panel shows. A key can have the name of a folder. */
export interface Selection {
  readonly name: Bytes
  readonly isFolder: boolean
}

export function isSelected({ name, count }: Entry, selection: Selection | undefined): boolean {
  return name === selection?.name && count > 0 === selection.isFolder
}

export interface Row {
  readonly entry: Entry
  /** The parent folder's prefix. */
  readonly parent: Bytes
  readonly depth: number
  /** 1-based position among siblings. */
  readonly position: number
  readonly isOpen: boolean
}

/** The loaded part of a folder. */
interface Folder {
  readonly entries: Entry[]
  /** Cursor for the next page, if any. */
  readonly next: Bytes | undefined
}

const pageSize = 200
/** Pages grow with scrolling, up to this size. */
const maxPageSize = 1000
/** Prefetch distance in rows. */
const rowsAhead = 500
/** How many entries of one folder are loaded to reveal a key. */
const maxRevealedEntries = 50_000

export interface Rows {
  readonly length: number
  /** Undefined until loaded. */
  readonly [index: number]: Row | undefined
}

/** A lazily loaded tree of keys and folders. */
export class KeyTree {
  readonly #server: Server
  readonly #prefix: Bytes
  readonly #onChange: () => void
  readonly #folders = new Map<Bytes, Folder>()
  readonly #loading = new Set<Bytes>()
  #rows: Row[] = []

  constructor(server: Server, prefix: Bytes, onChange: () => void) {
    this.#server = server
    this.#prefix = prefix
    this.#onChange = onChange
  }

  get rows(): readonly Row[] {
    return this.#rows
  }

  get isLoaded(): boolean {
    return this.#folders.has(this.#prefix)
  }

  /** The number of sibling rows, if all are loaded. */
  siblingsOf({ parent }: Row): number | undefined {
    const folder = this.#folders.get(parent)
    return folder?.next === undefined ? folder?.entries.length : undefined
  }

  async open(folder: Bytes): Promise<void> {
    await this.#load(folder, pageSize)
  }

  /** Opens the folders that lead to a key or folder. Returns its row, or -1. */
  async reveal(selection: Selection): Promise<number> {
    const { name: key, isFolder } = selection
    if (!key.startsWith(this.#prefix)) return -1
    let parent = this.#prefix
    for (const part of key
      .slice(parent.length)
      .split('/')
      .slice(0, isFolder ? -2 : -1)) {
      const child = `${parent}${part}/`
      await this.#loadThrough(parent, child)
      parent = child
    }
    await this.#loadThrough(parent, key)
    return this.#rows.findIndex(({ entry }) => isSelected(entry, selection))
  }

  async #loadThrough(prefix: Bytes, name: Bytes): Promise<void> {
    const known = this.#folders.get(prefix)
    let { entries, next } = known ?? (await this.#read(prefix, undefined, pageSize))
    while (next !== undefined && next < name && entries.length < maxRevealedEntries) {
      const page = await this.#read(prefix, next, maxPageSize)
      entries = entries.concat(page.entries)
      next = page.next
    }
    if (entries === known?.entries) return
    this.#folders.set(prefix, { entries, next })
    this.#changed()
  }

  close(folder: Bytes): void {
    this.#folders.delete(folder)
    this.#changed()
  }

  /** Loads another page when `index` nears the end of a folder's loaded rows. */
  async see(_first: number, index: number): Promise<void> {
    const row = this.#rows[index]
    const folder = row && this.#folders.get(row.parent)
    if (row === undefined || folder?.next === undefined || this.#loading.has(row.parent)) return
    if (this.#rows[index + rowsAhead]?.parent === row.parent) return
    this.#loading.add(row.parent)
    try {
      const limit = Math.min(folder.entries.length, maxPageSize)
      const page = await this.#read(row.parent, folder.next, limit)
      if (this.#folders.get(row.parent) === folder) this.#append(row, folder, page)
    } finally {
      this.#loading.delete(row.parent)
    }
  }

  /** Inserts a page after its folder's rows, without rebuilding the others. */
  #append({ parent, depth }: Row, folder: Folder, { entries, next }: Folder): void {
    const known = folder.entries.length
    folder.entries.push(...entries)
    this.#folders.set(parent, { entries: folder.entries, next })
    const last = this.#rows.findLastIndex((row) => row.parent === parent)
    let end = last + 1
    while ((this.#rows[end]?.depth ?? -1) > depth) end++
    const rows = entries.map((entry, index) => {
      return { entry, parent, depth, position: known + index + 1, isOpen: false }
    })
    this.#rows.splice(end, 0, ...rows)
    this.#onChange()
  }

  /** Reloads open folders. */
  async refresh(): Promise<void> {
    await Promise.all(
      [...new Set([this.#prefix, ...this.#folders.keys()])].map((each) => this.#refresh(each)),
    )
  }

  async #refresh(prefix: Bytes): Promise<void> {
    const known = this.#folders.get(prefix)?.entries ?? []
    const limit = Math.min(Math.max(known.length, pageSize), maxPageSize)
    await this.#load(prefix, limit)
  }

  /** Reloads the start of a folder and keeps the rest. */
  async #load(prefix: Bytes, limit: number): Promise<void> {
    if (this.#loading.has(prefix)) return
    this.#loading.add(prefix)
    try {
      const page = await this.#read(prefix, undefined, limit)
      const known = this.#folders.get(prefix)
      const end = page.entries.at(-1)?.name ?? ''
      const rest =
        page.next === undefined ? [] : (known?.entries ?? []).filter(({ name }) => name > end)
      this.#folders.set(prefix, {
        entries: [...page.entries, ...rest],
        next: rest.length > 0 ? known?.next : page.next,
      })
      this.#changed()
    } finally {
      this.#loading.delete(prefix)
    }
  }

  async #read(prefix: Bytes, after: Bytes | undefined, limit: number): Promise<Folder> {
    const request = { prefix: toBase64(prefix), after: toBase64(after ?? ''), limit }
    const { entries = [], more = false } = await this.#server.call<{
      entries?: KeyEntry[]
      more?: boolean
    }>('metastore/keys/list', request)
    const found = entries.map(entryOf)
    return { entries: found, next: more ? found.at(-1)?.name : undefined }
  }

  #changed(): void {
    const rows: Row[] = []
    this.#addRows(rows, this.#prefix, 0)
    this.#rows = rows
    this.#onChange()
  }

  #addRows(rows: Row[], parent: Bytes, depth: number): void {
    for (const [index, entry] of (this.#folders.get(parent)?.entries ?? []).entries()) {
      const isOpen = entry.count > 0 && this.#folders.has(entry.name)
      rows.push({ entry, parent, depth, position: index + 1, isOpen })
      if (isOpen) this.#addRows(rows, entry.name, depth + 1)
    }
  }
}

/** Creates a row for the flat list. */
export function keyRow(kv: KeyValue, index: number): Row {
  const entry = entryOf({ name: kv.key, kv })
  return { entry, parent: '', depth: 0, position: index + 1, isOpen: false }
}

function entryOf({ name, count = '0', kv }: KeyEntry): Entry {
  return {
    name: fromBase64(name),
    count: Number(count),
    modRevision: Number(kv?.mod_revision ?? 0),
    hasLease: kv?.lease !== undefined,
  }
}
