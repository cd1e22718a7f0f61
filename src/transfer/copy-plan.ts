// Plans a copy or move, as an import of the source's entries into the destination.

import { belongsToClient } from '../domain/keys/client-keys.js'
import { CopyError } from './copy-error.js'
import { type PairContents, type PairRequest, readPair } from './copy-reading.js'
import type { FileEntry } from './file-entry.js'
import { type Change, planImport } from './import-plan.js'
import { emptyLevelProblem, spaceProblemOfBytes, widePrefixProblem } from './keys/prefix-rule.js'
import { type LeftRule, rulesOfMove, rulesOfUndo } from './move-rules.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import type { TransferStore } from './transfer-store.js'
import { quoteKey } from './utf8.js'

export interface CopyRequest extends PairRequest {
  /** `prune` copies, and deletes the selected keys of the destination that the source lacks. */
  readonly mode: 'copy' | 'prune' | 'move'
}

export interface CopyChange extends Change {
  /** The same name on the other side. Either key can show that the value is a secret. */
  readonly counterpart?: ByteString | undefined
}

export interface CopyPlan extends PairContents {
  readonly mode: CopyRequest['mode']
  /** The destination's in key order, and then the deletions of a move. */
  readonly changes: readonly CopyChange[]
  readonly unchanged: number
  /** The keys on either side that are left to their clients, in key order. */
  readonly skipped: readonly ByteString[]
  readonly warnings: readonly string[]
  /** The rules that a move would leave on the old name, which prevent it. */
  readonly leftRules: readonly LeftRule[]
  /** The rules that the undo of a move would leave on the new name. */
  readonly undoRules: readonly LeftRule[]
  /** Says why the plan must be forced, if it must. */
  readonly risk: string | undefined
}

/** The whole plan is checked against the server's limits before it is written. */
const unlimited = { maxOperations: Number.POSITIVE_INFINITY, maxBytes: Number.POSITIVE_INFINITY }

/**
 * Compares and copies bytes. A name is skipped if its key on either side belongs to a client.
 * @throws CopyError
 */
export async function planCopy(store: TransferStore, request: CopyRequest): Promise<CopyPlan> {
  const { mode } = request
  const contents = await readPair(store, request)
  const { source, destination, sources, isKey } = contents
  if (isKey && mode === 'prune')
    throw new CopyError('invalid', `${quoteKey(source)} is one key, so there is nothing to prune`)
  const { settings, current, skipped } = withoutClientKeys(contents)
  if (settings.size === 0) throw nothingToCopy(contents, skipped)
  const entries = Array.from(
    settings,
    ([name, { value }]): FileEntry => ({ key: destination + name, value, line: 0 }),
  )
  const file = { entries, prefix: destination, isDump: true, isPartial: false, warnings: [] }
  const options = { hasTopic: () => false, prune: mode === 'prune', force: true, limits: unlimited }
  const imported = planImport(file, current.values(), options)
  const changes: CopyChange[] = imported.changes.map((change) => ({
    ...change,
    counterpart: source + change.key.slice(destination.length),
  }))
  const pasted =
    contents.destinationKeys.length === 0 ? spaceProblemOfBytes(request.destination) : undefined
  const risk =
    wideRisk(request) ?? pasted ?? (mode === 'move' ? overwriteRisk(changes) : imported.forced)
  const warnings = nestingWarnings(destination, changes, contents.destinationKeys)
  if (mode === 'move') {
    for (const [name, before] of settings)
      changes.push({ key: before.key, before, after: undefined, counterpart: destination + name })
    const left = [...sources].filter(
      ([name, each]) => !settings.has(name) && !belongsToClient(each),
    )
    if (left.length > 0) {
      const keys = listKeys(left.map(([, { key }]) => key))
      warnings.push(`the move leaves ${keys} in place, because the new name belongs to a client`)
    }
  }
  const stored = mode === 'move' && !isKey ? await store.readRules() : []
  const movedKeys = Array.from(settings.values(), ({ key }) => key)
  const { left: leftRules, warnings: leaving } = rulesOfMove(stored, contents, movedKeys)
  warnings.push(...leaving)
  const undoRules = rulesOfUndo(stored, contents)
  const { unchanged } = imported
  return { ...contents, mode, changes, unchanged, skipped, warnings, leftRules, undoRules, risk }
}

interface Settings {
  readonly settings: ReadonlyMap<ByteString, StoredEntry>
  readonly current: ReadonlyMap<ByteString, StoredEntry>
  readonly skipped: readonly ByteString[]
}

/** Returns the source's entries as `settings`, and the destination's as `current`. */
export function withoutClientKeys({ destination, sources, destinations }: PairContents): Settings {
  const settings = new Map(sources)
  const current = new Map(destinations)
  const skipped = new Set<ByteString>()
  const skip = (name: ByteString, key: ByteString): void => {
    settings.delete(name)
    current.delete(name)
    skipped.add(key)
  }
  for (const [name, entry] of sources) {
    const key = destination + name
    if (belongsToClient(entry)) skip(name, entry.key)
    // The new name alone can turn a value into bookkeeping.
    else if (belongsToClient({ key, value: entry.value })) skip(name, key)
  }
  for (const [name, entry] of destinations) if (belongsToClient(entry)) skip(name, entry.key)
  return { settings, current, skipped: [...skipped].sort() }
}

function nothingToCopy({ source, sources }: PairContents, skipped: readonly ByteString[]) {
  const problem =
    sources.size === 0
      ? `no key under ${quoteKey(source)} is selected`
      : `every key is skipped, because it is leased or is a client's bookkeeping: ${listKeys(skipped)}`
  return new CopyError('no-keys', problem)
}

function wideRisk({ mode, source, destination }: CopyRequest): string | undefined {
  const unset = destination === '/' ? 'the destination is "/"' : emptyLevelProblem(destination)
  const deletes = mode === 'move' ? source : destination
  const wide = mode === 'copy' ? undefined : widePrefixProblem(deletes, 'delete')
  return wide ?? (unset && `${unset}, as from an unset variable`)
}

function overwriteRisk(changes: readonly Change[]): string | undefined {
  const keys = changes.filter(({ before }) => before !== undefined).map(({ key }) => key)
  return keys.length > 0 ? `the move would overwrite ${listKeys(keys)}` : undefined
}

/** Finds added keys above or below a key that stays, as `db` is above `db/port`. */
function nestingWarnings(
  prefix: ByteString,
  changes: readonly Change[],
  stored: readonly ByteString[],
): string[] {
  if (stored.length === 0) return []
  const added = new Set(changes.filter(({ before }) => !before).map(({ key }) => key))
  const kept = new Set(stored)
  for (const { key, after } of changes) if (after === undefined) kept.delete(key)
  const parentsIn = (parents: ReadonlySet<ByteString>, key: ByteString): ByteString[] =>
    Array.from(key.slice(prefix.length, -1).matchAll(/\//g), ({ index }) =>
      key.slice(0, prefix.length + index),
    ).filter((parent) => parents.has(parent))
  const both = new Set([
    ...[...added].flatMap((key) => parentsIn(kept, key)),
    ...[...kept].flatMap((key) => parentsIn(added, key)),
  ])
  if (both.size === 0) return []
  return [
    `${listKeys([...both])} would be both a key and a folder, so ${quoteKey(prefix)} could not be read as nested settings`,
  ]
}

function listKeys(keys: readonly ByteString[]): string {
  const listed = keys.slice(0, 3).map((key) => quoteKey(key))
  return listed.join(', ') + (keys.length > 3 ? ` and ${keys.length - 3} more` : '')
}
