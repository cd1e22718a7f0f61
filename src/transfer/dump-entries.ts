// Reads the files that list complete keys: our exports, and the output of `etcdctl get -w json` and
// `consul kv export`.

import { quote } from '../base/encoding/quoting.js'
import type { Position } from '../base/encoding/syntax-problems.js'
import { exportMarker, exportVersion } from './export-file.js'
import { type FileEntry, ImportError } from './file-entry.js'
import type { ByteString } from './stored-entry.js'
import {
  decodeBase64,
  encodeText,
  type List,
  type Mapping,
  type Scalar,
  type Tree,
} from './tree.js'
import { quoteKey } from './utf8.js'

export interface Dump {
  readonly entries: Iterable<FileEntry>
  /** The exported prefix, which every key starts with. Other tools do not record it. */
  readonly prefix?: ByteString
  /** Whether the file says that it omits some keys of its range. */
  readonly isPartial: boolean
  readonly warnings?: readonly string[]
}

const exportFields = [exportMarker, 'prefix', 'prefixBase64', 'revision', 'entries', 'complete']
const entryFields = ['key', 'keyBase64', 'value', 'valueBase64', 'leased']
const etcdctlFields = ['header', 'kvs', 'more', 'count']
const consulFields = ['key', 'flags', 'value', 'namespace', 'partition']

/** Returns undefined for any other document. */
export function readDump(root: Tree, end: () => Position): Dump | undefined {
  if (root.kind === 'list') return readConsul(root)
  if (root.kind !== 'mapping') return undefined
  if (root.fields.has(exportMarker)) return readExport(root, end)
  const header = root.fields.get('header')?.value
  const isEtcdctl =
    header?.kind === 'mapping' &&
    ['cluster_id', 'revision'].some((name) => header.fields.has(name)) &&
    (root.fields.has('kvs') || header.fields.has('raft_term')) &&
    [...root.fields.keys()].every((name) => etcdctlFields.includes(name))
  return isEtcdctl ? readEtcdctl(root) : undefined
}

function readExport(root: Mapping, end: () => Position): Dump {
  const version = scalar(root, exportMarker)
  if (version?.text !== String(exportVersion)) {
    const number = version?.kind === 'literal' ? ` ${quote(version.text)}` : ''
    throw new ImportError(`unsupported export version${number}; use a newer metastore`, version)
  }
  if (scalar(root, 'complete')?.text.toLowerCase() !== 'true') {
    throw new ImportError('the export is truncated: "complete": true is missing', end())
  }
  checkFields(root, exportFields)
  if (!root.fields.has('entries')) throw new ImportError('"entries" is missing', root)
  const prefix = bytes(root, 'prefix')
  const items = mappings(root, 'entries')
  function* entries(): Generator<FileEntry> {
    for (const item of items) {
      checkFields(item, entryFields)
      const key = bytes(item, 'key')
      if (!key.startsWith(prefix)) {
        const problem = `the key ${quoteKey(key)} is outside the exported prefix ${quoteKey(prefix)}`
        throw new ImportError(problem, item)
      }
      const isLeased = scalar(item, 'leased')?.text === 'true'
      yield { key, value: bytes(item, 'value'), line: item.line, isLeased }
    }
  }
  return { entries: entries(), prefix, isPartial: false }
}

function readEtcdctl(root: Mapping): Dump {
  const items = mappings(root, 'kvs')
  // etcdctl omits empty values, so only their total absence reveals --keys-only.
  if (items.length > 1 && !items.some(({ fields }) => fields.has('value'))) {
    throw new ImportError('no key has a value; run etcdctl get without --keys-only', root)
  }
  function* entries(): Generator<FileEntry> {
    for (const item of items) {
      const key = scalar(item, 'key')
      const value = scalar(item, 'value')
      if (key === undefined) throw new ImportError('"key" is missing', item)
      const isLeased = (scalar(item, 'lease')?.text ?? '0') !== '0'
      yield {
        key: decodeBase64(key),
        value: value ? decodeBase64(value) : '',
        line: item.line,
        isLeased,
      }
    }
  }
  return {
    entries: entries(),
    isPartial:
      scalar(root, 'more')?.text === 'true' || Number(scalar(root, 'count')?.text) > items.length,
  }
}

function readConsul({ items }: List): Dump | undefined {
  // Without "flags", this may be any list of pairs, whose values only happen to be valid base64.
  const isEntry = (item: Tree | undefined): item is Mapping =>
    item?.kind === 'mapping' && ['key', 'flags', 'value'].every((name) => item.fields.has(name))
  if (!isEntry(items[0])) return undefined
  let flagged = 0
  const entries = items.map((item): FileEntry => {
    if (!isEntry(item)) {
      throw new ImportError('a Consul export entry needs "key", "flags" and "value"', item)
    }
    checkFields(item, consulFields)
    const flags = item.fields.get('flags')?.value
    if (flags?.kind === 'literal' && flags.text !== '0') flagged++
    const value =
      item.fields.get('value')?.value.kind === 'null' ? undefined : scalar(item, 'value')
    return { key: bytes(item, 'key'), value: value ? decodeBase64(value) : '', line: item.line }
  })
  const warnings =
    flagged > 0 ? [`Consul flags are not imported (keys with flags: ${flagged})`] : []
  return { entries, isPartial: false, warnings }
}

function checkFields({ fields }: Mapping, known: readonly string[]): void {
  for (const [name, field] of fields) {
    if (known.includes(name)) continue
    throw new ImportError(`unknown field ${quote(name)}; expected ${known.join(', ')}`, field)
  }
}

function scalar({ fields }: Mapping, name: string): Scalar | undefined {
  const field = fields.get(name)
  if (field === undefined) return undefined
  if (field.value.kind === 'string' || field.value.kind === 'literal') return field.value
  throw new ImportError(`"${name}" must be a string`, field)
}

function mappings({ fields }: Mapping, name: string): Mapping[] {
  const list = fields.get(name)?.value
  if (list === undefined) return []
  const reject = (tree: Tree): never => {
    throw new ImportError(`"${name}" must be an array of objects`, tree)
  }
  if (list.kind !== 'list') return reject(list)
  return list.items.map((item) => (item.kind === 'mapping' ? item : reject(item)))
}

function bytes(mapping: Mapping, name: string): ByteString {
  const text = scalar(mapping, name)
  const base64 = scalar(mapping, `${name}Base64`)
  if (text !== undefined && base64 === undefined) return encodeText(text.text, text)
  if (base64 !== undefined && text === undefined) return decodeBase64(base64)
  throw new ImportError(`expected either "${name}" or "${name}Base64"`, mapping)
}
