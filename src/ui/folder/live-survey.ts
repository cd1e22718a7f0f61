import { isRecordKey } from '../../domain/keys/client-keys.js'
import {
  checkScopeCount,
  type Followed,
  type InstanceSurvey,
  markOf,
  parseReport,
  type ReadPast,
  type ReportEntry,
  readReports,
  type Scope,
  type SettingEntry,
  Surveyor,
} from '../../settings/fleet/index.js'
import { type Bytes, bytesOf, fromBase64, prefixRange, textOf, toBase64 } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import type { RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { entryOf } from '../import-export/json-store.js'
import { readKey } from '../keys/key-store.js'

/** Each leased key of the folder takes a request. */
const maxKeysInFolder = 10_000
const maxKeysPerScope = 100_000
const readsAtOnce = 4
const tooManyKeys = `an instance follows more than ${formatCount(maxKeysPerScope)} keys`

interface ListedKey extends SettingEntry {
  readonly key: Bytes
}

export function isReport(value: Bytes): boolean {
  return 'report' in parseReport(textOf(value) ?? '')
}

/** Judges the instances in a folder as `metastore instances` does. It reads only what has changed. */
export class LiveSurvey {
  readonly #server: Server
  readonly #folder: Bytes
  #surveyor = new Surveyor()
  #revision = 0
  #keys: readonly ListedKey[] | undefined
  #reports = new Map<Bytes, ReportEntry>()
  #settings = new Map<string, readonly ListedKey[]>()

  constructor(server: Server, folder: Bytes) {
    this.#server = server
    this.#folder = folder
  }

  /** Reads the reports and their settings at one revision. The keys of the result are bytes. */
  async read(isWanted: (followed: Followed) => boolean = () => true): Promise<InstanceSurvey> {
    const folder = prefixRange(this.#folder)
    const request = { ...folder, count_only: true }
    const { header, count } = await this.#server.call<RangeResponse>('kv/range', request)
    if (Number(count) > maxKeysInFolder) {
      throw new Error(`the folder has more than ${formatCount(maxKeysInFolder)} keys`)
    }
    const revision = Number(header.revision)
    // A restored cluster uses its revisions again.
    if (revision < this.#revision) {
      this.#surveyor = new Surveyor()
      this.#keys = undefined
      this.#reports.clear()
      this.#settings.clear()
    }
    this.#revision = revision
    this.#keys = await this.#list(folder, revision, this.#keys)
    const wanted = this.#keys.filter(({ key, isLeased }) => isLeased || isRecordKey(key))
    const entries = await inBatches(wanted, (listed) => this.#readReport(listed, revision))
    this.#reports = new Map(entries.map((entry) => [entry.key.toString(), entry]))
    const { found, records } = readReports(entries)
    const unwanted = new Set([
      ...found.filter(({ report }) => !isWanted(report)).map(({ key }) => key),
      ...records.filter(({ record }) => !isWanted(record)).map(({ key }) => key),
    ])
    const reports = readReports(entries.filter(({ key }) => !unwanted.has(key.toString())))
    checkScopeCount(reports.scopes)
    const settings = new Map<string, readonly ListedKey[]>()
    await inBatches([...reports.scopes], async ([id, scope]) => {
      try {
        settings.set(id, await this.#list(rangeOf(scope), revision, this.#settings.get(id)))
      } catch (error) {
        // The instances of a prefix that is left out are judged as unknown.
        if (!(error instanceof CallError && error.isForbidden)) throw error
      }
    })
    this.#settings = settings
    return this.#surveyor.survey(revision, reports, settings)
  }

  async #readReport(listed: ListedKey, revision: number): Promise<ReportEntry> {
    const known = this.#reports.get(listed.key)
    if (known?.modRevision === listed.modRevision) return known
    const { value } = await readKey(this.#server, listed.key, revision)
    // Any other value can be large, and is not kept.
    return {
      ...listed,
      value: isRecordKey(listed.key) || isReport(value) ? (textOf(value) ?? '') : '',
    }
  }

  /** Returns `known` if the range has not changed. */
  async #list(
    range: object,
    revision: number,
    known: readonly ListedKey[] | undefined,
  ): Promise<readonly ListedKey[]> {
    const read = (options: object) =>
      this.#server.call<RangeResponse>('kv/range', {
        ...range,
        revision,
        keys_only: true,
        ...options,
      })
    if (known !== undefined) {
      const newer = await read({ min_mod_revision: markOf(known).modRevision + 1, limit: 1 })
      if (newer.kvs === undefined && Number(newer.count ?? 0) === known.length) return known
    }
    const { kvs = [], more } = await read({ limit: maxKeysPerScope })
    if (more) throw new Error(tooManyKeys)
    return kvs.map(({ key, mod_revision, lease }) => ({
      key: fromBase64(key),
      modRevision: Number(mod_revision),
      isLeased: lease !== undefined,
    }))
  }
}

export function pastOf(server: Server): ReadPast {
  const read: ReadPast = async (scope, revision) => {
    try {
      const request = { ...rangeOf(scope), revision, limit: maxKeysPerScope }
      const { kvs = [], more } = await server.call<RangeResponse>('kv/range', request)
      if (more) throw new Error(tooManyKeys)
      return kvs.map(entryOf)
    } catch (error) {
      if (error instanceof CallError && error.isForbidden) return 'denied'
      if (error instanceof CallError && error.isOutOfRange) return 'compacted'
      throw error
    }
  }
  read.findSkipped = (scope, revision) => {
    const request = { ...rangeOf(scope), from_revision: revision, to_revision: revision }
    return server.call('metastore/history/diff', request).then(
      () => undefined,
      (error: unknown) => (error instanceof CallError ? error.fields.skipped : undefined),
    )
  }
  return read
}

function rangeOf({ prefix, exact }: Scope): object {
  return exact ? { key: toBase64(bytesOf(prefix)) } : prefixRange(bytesOf(prefix))
}

export async function inBatches<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  for (let at = 0; at < items.length; at += readsAtOnce) {
    results.push(...(await Promise.all(items.slice(at, at + readsAtOnce).map(read))))
  }
  return results
}
