// Resolves and reads the two sides of a comparison, copy or move.

import { prefixEnd } from '../base/encoding/byte-string.js'
import { belongsToClient } from '../domain/keys/client-keys.js'
import { reservedPrefix } from '../domain/keys/reserved-prefix.js'
import { CopyError } from './copy-error.js'
import { importLimits } from './file-entry.js'
import { folderOfBytes, namesOneKey, spaceProblemOfBytes } from './keys/prefix-rule.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import type { TransferStore } from './transfer-store.js'
import { quoteKey } from './utf8.js'

export interface PairRequest {
  /** As typed: `shop` means `shop/`, or the key `shop` if only that exists. */
  readonly source: ByteString
  readonly destination: ByteString
  /** Names relative to both prefixes: `db` and `db/` both mean the key and the folder. */
  readonly only?: readonly ByteString[] | undefined
  readonly except?: readonly ByteString[] | undefined
  /** Takes `source` as one key, even if a folder has the same name. */
  readonly singleKey?: boolean | undefined
  /** Prepended to `source` and `destination`. */
  readonly namespace?: ByteString | undefined
  /** Defaults to the latest. */
  readonly revision?: number | undefined
}

/** Two prefixes that do not overlap, or two different keys. */
export interface Pair {
  readonly source: ByteString
  readonly destination: ByteString
  readonly isKey: boolean
  readonly only: readonly ByteString[]
  readonly except: readonly ByteString[]
}

/** Entries in key order, by their name after the prefix. A single key has the empty name. */
export type Side = ReadonlyMap<ByteString, StoredEntry>

export interface PairContents extends Pair {
  /** The selected entries, including those that belong to clients. */
  readonly sources: Side
  readonly destinations: Side
  /** The source's settings that are not selected. */
  readonly unselectedKeys: readonly ByteString[]
  /** Selected or not. */
  readonly destinationKeys: readonly ByteString[]
  readonly revision: number
}

/** @throws CopyError also if the source has no keys, or a name to select matches none */
export async function readPair(store: TransferStore, request: PairRequest): Promise<PairContents> {
  const pair = await resolvePair(store, request)
  const all = await readSides(store, pair, request.revision)
  if (all.sources.size === 0) throw noKeysError(pair.source, pair)
  const names = [...all.sources.keys(), ...all.destinations.keys()]
  const stray = [...pair.only, ...pair.except].find((each) => !names.some(matcherOf(each)))
  if (stray !== undefined) {
    throw new CopyError(
      'no-keys',
      `${quoteKey(stray)} matches no key under ${quoteKey(pair.source)} or ${quoteKey(pair.destination)}; ` +
        'name a key or folder without its prefix, or the start of names up to a separator, such as DB_',
    )
  }
  return select(pair, all)
}

/** Reads the same selection at the latest revision. */
export async function rereadPair(store: TransferStore, pair: Pair): Promise<PairContents> {
  return select(pair, await readSides(store, pair, undefined))
}

export function noKeysError(name: ByteString, { isKey }: Pair): CopyError {
  const absence = isKey ? 'does not exist' : 'has no keys'
  const space = spaceProblemOfBytes(name)
  return new CopyError('no-keys', `${space ? `${space}, and` : quoteKey(name)} ${absence}`)
}

async function resolvePair(store: TransferStore, request: PairRequest): Promise<Pair> {
  const { only = [], except = [], namespace = '', revision } = request
  // Each is usually an unset shell variable.
  if (request.source === '' || request.destination === '')
    throw new CopyError('invalid', 'a prefix or key must not be empty')
  if (only.includes('') || except.includes(''))
    throw new CopyError('invalid', 'a name to include or exclude must not be empty')
  let source = namespace + request.source
  let destination = namespace + request.destination
  const exists = (probe: Probe) => hasKeys(store, probe, revision)
  const isKey =
    request.singleKey ||
    (await namesOneKey(source, [revision], exists)) ||
    (await isOnlyMatch(source, exists))
  if (!isKey) {
    source = folderOfBytes(source)
    destination = folderOfBytes(destination)
  } else if (only.length + except.length > 0) {
    throw new CopyError('invalid', `${quoteKey(source)} is one key, so it has no names to select`)
  } else {
    const isFolder =
      !destination.endsWith('/') &&
      !(await exists({ name: destination, isKey: true })) &&
      (await exists({ name: `${destination}/`, isKey: false }))
    if (isFolder) destination += '/'
    if (destination.endsWith('/')) destination += request.source.split('/').at(-1)
  }
  const pair = { source, destination, isKey, only, except }
  checkSeparate(pair)
  return pair
}

/** `hosts[0]` is a prefix by its spelling, but as one it would leave its own key without a name. */
async function isOnlyMatch(
  name: ByteString,
  exists: (probe: Probe) => Promise<boolean>,
): Promise<boolean> {
  if (name.endsWith('/') || folderOfBytes(name) !== name) return false
  const hasOthers = await exists({ name, isKey: false, from: `${name}\0` })
  return !hasOthers && (await exists({ name, isKey: true }))
}

function checkSeparate({ source, destination, isKey }: Pair): void {
  const overlap = (left: ByteString, right: ByteString) =>
    left.startsWith(right) || (!isKey && right.startsWith(left))
  if (source === destination)
    throw new CopyError('invalid', `both sides are the same: ${quoteKey(source)}`)
  if (!isKey && overlap(source, destination)) {
    throw new CopyError(
      'invalid',
      `${quoteKey(source)} and ${quoteKey(destination)} overlap; go through a prefix that is outside both`,
    )
  }
  const reserved = [source, destination].find((name) => overlap(name, reservedPrefix))
  if (reserved !== undefined) {
    throw new CopyError(
      'invalid',
      `${quoteKey(reserved)} overlaps ${reservedPrefix}, which holds topic metadata`,
    )
  }
}

interface Probe {
  readonly name: ByteString
  readonly isKey: boolean
  /** Where to start within a prefix. */
  readonly from?: ByteString
}

/** What the user may not read counts as absent: access to `shop/` does not include the key `shop`. */
async function hasKeys(
  store: TransferStore,
  { name, isKey, from = name }: Probe,
  at?: number,
): Promise<boolean> {
  const read = isKey ? { key: name } : { key: from, rangeEnd: prefixEnd(name) ?? '\0' }
  try {
    return (await store.read([read], at)).entries.length > 0
  } catch (error) {
    if (store.kindOf(error) === 'denied') return false
    throw error
  }
}

type Sides = Pick<PairContents, 'sources' | 'destinations' | 'revision'>

/** Reads both sides at one revision. */
async function readSides(store: TransferStore, pair: Pair, at: number | undefined): Promise<Sides> {
  let revision = at ?? 0
  const readSide = async (prefix: ByteString): Promise<Side> => {
    const side = new Map<ByteString, StoredEntry>()
    let bytes = 0
    try {
      const pages = pair.isKey
        ? [await store.read([{ key: prefix }], revision)]
        : store.readPrefix(prefix, revision)
      for await (const page of pages) {
        revision ||= page.revision
        for (const entry of page.entries) {
          side.set(entry.key.slice(prefix.length), entry)
          bytes += entry.key.length + entry.value.length
        }
        if (side.size > importLimits.keys || bytes > importLimits.bytes) {
          const limits = `${importLimits.keys} keys or ${importLimits.bytes} bytes`
          throw new CopyError('too-large', `${quoteKey(prefix)} exceeds the limit of ${limits}`)
        }
      }
    } catch (error) {
      if (store.kindOf(error) !== 'denied') throw error
      const message = `permission denied: this user cannot read ${quoteKey(prefix)}`
      throw new CopyError('denied', message, { cause: error })
    }
    return side
  }
  const sources = await readSide(pair.source)
  const destinations = await readSide(pair.destination)
  return { sources, destinations, revision }
}

function select(pair: Pair, { sources, destinations, revision }: Sides): PairContents {
  const only = pair.only.map(matcherOf)
  const except = pair.except.map(matcherOf)
  const isSelected = ([name]: readonly [ByteString, StoredEntry]) =>
    (only.length === 0 || only.some((matches) => matches(name))) &&
    !except.some((matches) => matches(name))
  return {
    ...pair,
    sources: new Map([...sources].filter(isSelected)),
    destinations: new Map([...destinations].filter(isSelected)),
    unselectedKeys: [...sources]
      .filter((each) => !isSelected(each) && !belongsToClient(each[1]))
      .map(([, { key }]) => key),
    destinationKeys: Array.from(destinations.values(), ({ key }) => key),
    revision,
  }
}

/** The key `db` can hold as a JSON object what the other side has in the folder `db/`. */
function matcherOf(pattern: ByteString): (name: ByteString) => boolean {
  const key = pattern.replace(/(?<=.)\/$/s, '')
  const folder = folderOfBytes(pattern)
  return (name) => name === key || name.startsWith(folder)
}
