import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import type { ByteString } from './stored-entry.js'
import { checkDepth, decodeBase64, encodeText, type Mapping, type Tree } from './tree.js'

/**
 * Yields one entry per leaf, joining names with `/`. Arrays and empty objects become JSON text,
 * and so does every other leaf if `typed` is set, as well as an object with a `/` in a name.
 */
export function nestedEntries(root: Mapping, typed: boolean): Generator<FileEntry> {
  return new Flattener(typed).entries(root, '', 1)
}

/**
 * Whether an import splits a nested object into keys. A typed import keeps it whole if a name, such
 * as `kubernetes.io/name` or `""`, would not be read back as one level.
 */
export function isFolder({ fields }: Mapping, typed: boolean): boolean {
  if (fields.size === 0) return false
  return !typed || [...fields.keys()].every((name) => name !== '' && !name.includes('/'))
}

/** Converts a whole document to JavaScript values. */
export function plainValue(root: Tree): unknown {
  return JSON.parse(new Flattener(true).json(root, 1, root.line))
}

/** Checks the limits again, because aliases are expanded here. */
class Flattener {
  readonly #nodes = new Allowance(importLimits.nodes, 'values')
  readonly #arrayBytes = new Allowance(importLimits.bytes, 'bytes of keys and values')
  readonly #typed: boolean
  #ambiguousStrings = 0

  constructor(typed: boolean) {
    this.#typed = typed
  }

  *entries({ fields }: Mapping, path: ByteString, depth: number): Generator<FileEntry> {
    for (const [name, field] of fields) {
      const { value, line } = field
      this.#nodes.use(1, line)
      checkDepth(depth, line)
      const key = path + encodeText(name, field)
      if (value.kind === 'mapping' && isFolder(value, this.#typed)) {
        yield* this.entries(value, `${key}/`, depth + 1)
      } else {
        const before = this.#ambiguousStrings
        const entry = { key, value: this.#value(value, depth + 1, line), line }
        yield this.#ambiguousStrings > before ? { ...entry, isAmbiguous: true } : entry
      }
    }
  }

  #value(tree: Tree, depth: number, line: number): ByteString {
    if (this.#typed) return encodeText(this.json(tree, depth, line), line)
    if (tree.kind === 'null') return ''
    if (tree.kind === 'binary') return decodeBase64(tree)
    if (tree.kind !== 'list' && tree.kind !== 'mapping') return encodeText(tree.text, tree)
    return encodeText(this.json(tree, depth, line), line)
  }

  json(tree: Tree, depth: number, line: number): string {
    this.#nodes.use(1, line)
    const counted = (text: string): string => {
      this.#arrayBytes.use(text.length, line)
      return text
    }
    const inner = (child: Tree): string => {
      checkDepth(depth, line)
      return this.json(child, depth + 1, line)
    }
    switch (tree.kind) {
      case 'null':
        return 'null'
      case 'literal':
        return counted(tree.text)
      case 'string':
        if (this.#typed && tree.isAmbiguous) this.#ambiguousStrings++
        return counted((this.#typed && tree.json) || JSON.stringify(tree.text))
      case 'binary':
        throw new ImportError(
          `${this.#typed ? 'a typed value' : 'an array'} is stored as JSON, which cannot hold !!binary`,
          tree,
        )
      case 'list':
        return `[${tree.items.map(inner).join(',')}]`
      case 'mapping': {
        const fields = [...tree.fields].map(
          ([name, { value }]) => `${counted(JSON.stringify(name))}:${inner(value)}`,
        )
        return `{${fields.join(',')}}`
      }
    }
  }
}
