// Finds the values that something other than an import wrote last.

import { fromByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import { callHistory } from '../../../client/history-calls.js'
import type { ImportStore } from '../../../client/stored-entries.js'
import { readUndoPlan } from '../../../client/undo-reading.js'
import { holdsOffsets } from '../../../domain/keys/client-keys.js'
import {
  type ByteString,
  type Change,
  type ImportPlan,
  isDefaultUndoReason,
  type StoredEntry,
  UndoError,
} from '../../../transfer/index.js'
import { HistoryService } from '../../../wire/generated/services.js'
import { type RevisionInfo, RevisionKind } from '../../../wire/index.js'

/** A change of an import, and the write that it replaces. */
export interface Replacement {
  readonly change: Change
  readonly info: RevisionInfo
}

/** Both lists are in key order. */
export interface Replaced {
  readonly edits: readonly Replacement[]
  /** Written before imports were recorded, so it may be either. */
  readonly unknown: readonly Replacement[]
}

type Origin = 'edit' | 'unknown' | 'no-edit'

/** A key, and its mod revision if it exists. */
interface Version {
  readonly key: ByteString
  readonly modRevision?: number | undefined
}

/** The limit of `History.Info`. */
const maxKeysPerRequest = 1000
/** Upper bound for the framing of a key. */
const keyOverheadBytes = 8

/** Whether `import --undo-on-reject` wrote it, to restore what an earlier import had written. */
export function isAutomaticUndo({ info }: { readonly info: RevisionInfo }): boolean {
  return info.kind === RevisionKind.IMPORT && isDefaultUndoReason(info.reason)
}

export class EditFinder {
  readonly #store: ImportStore
  readonly #maxBytes: number
  readonly #importsSince: number

  /** Returns undefined if the cluster does not record imports, as with etcd or a member of 0.11.0. */
  static async open(store: ImportStore, maxBytes: number): Promise<EditFinder | undefined> {
    try {
      const { importsSince } = await callHistory({ rpc: store }, HistoryService.info, {}, {})
      return importsSince === undefined ? undefined : new EditFinder(store, maxBytes, importsSince)
    } catch (error) {
      if (hasCode(error, 'unimplemented')) return undefined
      throw error
    }
  }

  private constructor(store: ImportStore, maxBytes: number, importsSince: number) {
    this.#store = store
    this.#maxBytes = maxBytes
    this.#importsSince = importsSince
  }

  /** An added key replaces its deletion, which is known only until it is compacted. */
  async replacedBy({ changes }: ImportPlan): Promise<Replaced> {
    const versions = changes.map(({ key, before }) => ({ key, modRevision: before?.modRevision }))
    const infos = await this.#lastWrites(versions)
    const having = (origin: Origin) =>
      changes.flatMap((change) => {
        const info = infos.get(change.key)
        return info && this.#originOf(info) === origin ? { change, info } : []
      })
    const edits = having('edit')
    const corrected = new Set<number>()
    for (const undo of new Set(edits.filter(isAutomaticUndo).map(({ info }) => info.revision))) {
      if (!(await this.#bringsBack(changes, undo))) corrected.add(undo)
    }
    return {
      edits: edits.filter(({ info }) => !corrected.has(info.revision)),
      unknown: having('unknown'),
    }
  }

  /** Whether the changes repeat all that this revision undid. Any difference may be the correction. */
  async #bringsBack(changes: readonly Change[], undo: number): Promise<boolean> {
    const values = new Map(changes.map(({ key, after }) => [key, after]))
    try {
      const { changes: undone } = await readUndoPlan(this.#store, undo)
      return undone.every(({ key, after }) => values.has(key) && values.get(key) === after)
    } catch (error) {
      // No person's value is at stake, and a bad change fails its trial again.
      if (error instanceof UndoError || hasCode(error, 'compacted', 'permission-denied'))
        return false
      throw error
    }
  }

  /** The edits whose value the file has too. */
  async adoptedBy({ unchangedEntries }: ImportPlan): Promise<StoredEntry[]> {
    const settings = unchangedEntries.filter((entry) => !holdsOffsets(entry))
    const infos = await this.#lastWrites(settings)
    return settings.filter(({ key, modRevision }) => {
      const info = infos.get(key)
      return info?.revision === modRevision && this.#originOf(info) === 'edit'
    })
  }

  #originOf(info: RevisionInfo): Origin {
    const { kind, revision } = info
    if (isAutomaticUndo({ info })) return 'edit'
    if (kind === RevisionKind.CLIENT) return revision < this.#importsSince ? 'unknown' : 'edit'
    if (kind === RevisionKind.UNKNOWN) return 'unknown'
    return kind === RevisionKind.PROGRAM || kind === RevisionKind.ROLLBACK ? 'edit' : 'no-edit'
  }

  /** Keys with one mod revision share its info, so the keys of an earlier import take one lookup. */
  async #lastWrites(versions: readonly Version[]): Promise<Map<ByteString, RevisionInfo>> {
    const groups = [...Map.groupBy(versions, ({ key, modRevision }) => modRevision ?? key).values()]
    const infos = await this.#read(groups.flatMap((group) => group.slice(0, 1)))
    const unread: Version[] = []
    for (const [first, ...others] of groups) {
      const info = first && infos.get(first.key)
      for (const other of others) {
        // Otherwise the first key has been written again since it was read.
        if (info && info.revision === other.modRevision) infos.set(other.key, info)
        else unread.push(other)
      }
    }
    for (const [key, info] of await this.#read(unread)) infos.set(key, info)
    return infos
  }

  async #read(versions: readonly Version[]): Promise<Map<ByteString, RevisionInfo>> {
    const found = new Map<ByteString, RevisionInfo>()
    for (const keys of this.#batchesOf(versions)) {
      const request = { keys: keys.map(fromByteString), withDeletions: true }
      const { infos } = await callHistory({ rpc: this.#store }, HistoryService.info, request, {})
      for (const [at, key] of keys.entries()) {
        const info = infos[at]
        if (info !== undefined && info.revision > 0) found.set(key, info)
      }
    }
    return found
  }

  *#batchesOf(versions: readonly Version[]): Generator<ByteString[]> {
    let keys: ByteString[] = []
    let bytes = 0
    for (const { key } of versions) {
      const size = key.length + keyOverheadBytes
      if (keys.length === maxKeysPerRequest || (bytes > 0 && bytes + size > this.#maxBytes / 2)) {
        yield keys
        keys = []
        bytes = 0
      }
      keys.push(key)
      bytes += size
    }
    if (keys.length > 0) yield keys
  }
}
