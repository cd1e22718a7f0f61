import { parseExactJson } from '../base/encoding/exact-json.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { encodeString } from './keys/index.js'
import type { ByteString } from './stored-entry.js'
import { checkDepth, decodeBase64, encodeText, type Mapping, type Tree } from './tree.js'
import { quoteKey } from './utf8.js'

const maxListedLines = 20

/**
 * Yields one entry per leaf, joining names with `/`. An array or empty object is a leaf, and unless
 * `typed` is false, so is an object with a `/` in a name.
 * @param typed as in `ImportOptions`
 */
export function* nestedEntries(root: Mapping, typed: boolean | undefined): Generator<FileEntry> {
  const flattener = new Flattener(typed)
  yield* flattener.entries(root, '', 1)
  flattener.rejectAmbiguous()
}

/**
 * Whether an import splits a nested object into keys. With `typed`, it stays whole if a name, such
 * as `kubernetes.io/name` or `""`, would not be read back as one level.
 */
export function isFolder({ fields }: Mapping, typed: boolean): boolean {
  if (fields.size === 0) return false
  return !typed || [...fields.keys()].every((name) => name !== '' && !name.includes('/'))
}

/** Converts a whole document to JavaScript values. */
export function plainValue(root: Tree): unknown {
  return parseExactJson(new Flattener(true).json(root, 1, root.line))
}

/** Yields the JSON Pointer and the text of each scalar that may or may not be meant as text. */
export function* ambiguousScalars(tree: Tree, pointer = ''): Generator<[string, string]> {
  if (tree.kind === 'list') {
    for (const [at, item] of tree.items.entries()) yield* ambiguousScalars(item, `${pointer}/${at}`)
  } else if (tree.kind === 'mapping') {
    for (const [name, { value }] of tree.fields) {
      const segment = name.replaceAll('~', '~0').replaceAll('/', '~1')
      yield* ambiguousScalars(value, `${pointer}/${segment}`)
    }
  } else if (tree.isAmbiguous) yield [pointer, tree.text]
}

/** Checks the limits again, because aliases are expanded here. */
class Flattener {
  readonly #nodes = new Allowance(importLimits.nodes, 'values')
  readonly #arrayBytes = new Allowance(importLimits.bytes, 'bytes of keys and values')
  readonly #typed: boolean
  readonly #quotesAll: boolean
  /** The lines with a scalar that may or may not be meant as text, and the key of the first. */
  readonly #ambiguousLines = new Set<number>()
  #ambiguousKey: ByteString | undefined

  constructor(typed: boolean | undefined) {
    this.#typed = typed !== false
    this.#quotesAll = typed === true
  }

  *entries(
    { fields }: Mapping,
    path: ByteString,
    depth: number,
    top?: ByteString,
  ): Generator<FileEntry> {
    for (const [name, field] of fields) {
      const { value, line } = field
      this.#nodes.use(1, line)
      checkDepth(depth, line)
      const key = path + encodeText(name, field)
      const splitName = depth === 1 && name.includes('/') ? key : top
      if (value.kind === 'mapping' && isFolder(value, this.#typed)) {
        yield* this.entries(value, `${key}/`, depth + 1, splitName)
      } else {
        const stored = this.#value(value, depth + 1, line)
        if (this.#ambiguousLines.size > 0) this.#ambiguousKey ??= key
        const comparedBy = this.#typed && !this.#quotesAll ? 'value' : undefined
        yield { key, value: stored, line, comparedBy, splitName }
      }
    }
  }

  /** Names the lines together, so that one edit fixes the file. */
  rejectAmbiguous(): void {
    if (this.#ambiguousKey === undefined) return
    const [line, ...others] = this.#ambiguousLines
    const listed = others.slice(0, maxListedLines).join(', ')
    const more = others.length > maxListedLines ? ', …' : ''
    const also = listed && ` (also at ${others.length > 1 ? 'lines' : 'line'} ${listed}${more})`
    throw new ImportError(
      `${quoteKey(this.#ambiguousKey)} has an unquoted value such as no, on, 0644, 0x1F, +49 or .5, which may or may not be text; ` +
        `write true, false or a plain decimal number, or put the text in quotes${also}`,
      line,
    )
  }

  #value(tree: Tree, depth: number, line: number): ByteString {
    if (this.#quotesAll || tree.kind === 'list' || tree.kind === 'mapping') {
      return encodeText(this.json(tree, depth, line), line)
    }
    if (tree.kind === 'binary') return decodeBase64(tree)
    if (!this.#typed) return tree.kind === 'null' ? '' : encodeText(tree.text, tree)
    if (tree.kind === 'null') return 'null'
    if (tree.kind === 'literal') return tree.text
    if (tree.isAmbiguous) this.#ambiguousLines.add(tree.line)
    return tree.json ?? encodeString(encodeText(tree.text, tree))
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
        if (this.#typed && tree.isAmbiguous) this.#ambiguousLines.add(tree.line)
        return counted((this.#typed && tree.json) || JSON.stringify(tree.text))
      case 'binary':
        throw new ImportError(
          `${this.#quotesAll ? 'a typed value' : 'an array'} is stored as JSON, which cannot hold !!binary`,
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
