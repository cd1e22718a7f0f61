// Validates the tree under a prefix, as `client.config` would read it. Messages name keys and rules
// but no stored values, which may be secrets.

import type { ErrorObject, ValidateFunction } from 'ajv'
import { abridge, quote } from '../base/encoding/quoting.js'
import type { SchemaVerdict, Violation } from '../domain/rules/schema-checker.js'
import { type ByteString, fromText } from '../transfer/index.js'
import { parseSetting } from '../transfer/keys/index.js'
import { documentsOf } from './compiled-documents.js'
import { ErrorList } from './error-list.js'
import { findingsOf } from './findings.js'
import { badReferences, matches, type ReadingOptions } from './reread-values.js'
import { type CheckedEntry, readTree, type SettingsTree, textOf } from './settings-tree.js'
import { type Names, type Wording, wordingOf } from './wording.js'

const maxListed = 20

export function schemaProblems(
  validate: ValidateFunction,
  prefix: ByteString,
  entries: readonly CheckedEntry[],
  options: ReadingOptions = {},
): string[] {
  return problemLines(findViolations(validate, readTree(prefix, entries), options), entries)
}

/** Returns one line per violation, which starts with the key's place in the file or the store. */
export function problemLines(
  { violations, count }: SchemaVerdict,
  entries: readonly CheckedEntry[],
): string[] {
  const lines = violations.map(({ foundAt, message }) => {
    const entry = entries.findLast(({ key }) => key === foundAt)
    return (entry ? placeOf(entry) : '') + message
  })
  return count > lines.length ? [...lines, `and ${count - lines.length} more`] : lines
}

export function findViolations(
  validate: ValidateFunction,
  tree: SettingsTree,
  options: ReadingOptions = {},
): SchemaVerdict {
  if ('violation' in tree) return { violations: [tree.violation], count: 1 }
  const { prefix, leaves, object } = tree
  const bad = options.expands ? badReferences(tree) : []
  if (bad.length > 0) return { violations: bad.slice(0, maxListed), count: bad.length }
  if (matches(validate, tree, options)) return { violations: [], count: 0 }
  const errors = ErrorList.from(validate.errors ?? [])
  const documents = documentsOf(validate)
  const findings = findingsOf(errors.withContext, documents, object)
  const keys = new KeyNames(textOf(prefix), leaves)
  const context = { documents, data: object, nameOf: (names: Names) => keys.nameOf(names) }
  const listed = findings
    .slice(0, maxListed)
    .map((finding) => describe(finding.error, wordingOf(finding, context), keys))
  const violations = [...new Map(listed.map((each) => [each.message, each])).values()]
  const unlisted = findings.length - listed.length + errors.droppedAfter(findings.at(-1)?.error)
  return { violations, count: violations.length + unlisted }
}

function describe(error: ErrorObject, wording: Wording, keys: KeyNames): Violation {
  const { names, rule, redacted, others = [] } = wording
  const leaf = keys.leafOf(names)
  const note =
    togetherNote([names, ...others].map((each) => keys.keyOf(each))) + quotesNote(error, leaf)
  const subject = keys.nameOf(names)
  const texts = {
    message: `${subject} ${rule}${note}`,
    ...(redacted !== undefined && { redacted: abridge(`${subject} ${redacted}${note}`) }),
  }
  if (leaf !== undefined) return { key: leaf.key, foundAt: leaf.key, ...texts }
  // Any other message names a folder.
  const isMissing = error.params.missingProperty !== undefined
  const key = isMissing ? fromText(keys.keyOf(names)) : undefined
  return { key, foundAt: keys.firstBelow(names)?.key, ...texts }
}

/** The example is fixed, because the value may be a secret. */
function quotesNote({ keyword, params }: ErrorObject, leaf: CheckedEntry | undefined): string {
  if (keyword !== 'type' || leaf === undefined || ![params.type].flat().includes('string'))
    return ''
  if (!['number', 'boolean'].includes(typeof parseSetting(leaf.value))) return ''
  return `; to store a number or a boolean as text, put it in double quotes (in a shell, '"123"')`
}

/** Every revision must be valid, so a user may be unable to change such keys one by one. */
function togetherNote(keys: readonly string[]): string {
  const distinct = [...new Set(keys)]
  const isFolder = (key: string) =>
    distinct.some((other) => other !== key && other.startsWith(key.replace(/\/?$/, '/')))
  const { length } = distinct.filter((key) => key !== '' && !isFolder(key))
  if (length < 2) return ''
  return ` (change ${length === 2 ? 'both keys' : 'these keys'} in one import or transaction)`
}

/** Maps paths in the validated object to keys. */
class KeyNames {
  readonly #prefix: string
  readonly #leaves: ReadonlyMap<string, CheckedEntry>

  constructor(prefix: string, leaves: ReadonlyMap<string, CheckedEntry>) {
    this.#prefix = prefix
    this.#leaves = leaves
  }

  /** The setting that is at this path, or whose value contains it. */
  leafOf(names: Names): CheckedEntry | undefined {
    return this.#leaves.get(names.slice(0, this.#keyLength(names)).join('/'))
  }

  /** The key of that setting, or else the name of a folder or of an absent key. */
  keyOf(names: Names): string {
    return this.#prefix + names.slice(0, this.#keyLength(names)).join('/')
  }

  nameOf(names: Names): string {
    const inner = names.slice(this.#keyLength(names))
    return (
      quote(this.keyOf(names)) + (inner.length > 0 ? ` at ${quote(`/${inner.join('/')}`)}` : '')
    )
  }

  /** Prefers a setting of the imported file. */
  firstBelow(names: Names): CheckedEntry | undefined {
    const folder = `${names.join('/')}/`
    const below = [...this.#leaves]
      .filter(([key]) => key.startsWith(folder))
      .map(([, leaf]) => leaf)
    return below.find(({ line }) => line !== undefined) ?? below[0]
  }

  #keyLength(names: Names): number {
    for (let length = 1; length < names.length; length++) {
      if (this.#leaves.has(names.slice(0, length).join('/'))) return length
    }
    return names.length
  }
}

function placeOf({ line }: CheckedEntry): string {
  return line === undefined ? 'stored key ' : `line ${line}: `
}
