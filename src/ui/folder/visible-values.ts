import { useEffect, useMemo } from 'preact/hooks'
import { isRecordKey } from '../../domain/keys/client-keys.js'
import { type Bytes, toBase64 } from '../base/bytes.js'
import { useRedraw, useSurroundings } from '../base/hooks.js'
import type { SearchTerm } from '../base/match.js'
import type { Server } from '../base/server.js'
import type { RevisionInfo } from '../history/revision-info.js'
import { readKey } from '../keys/key-store.js'
import type { Entry, Rows } from '../keys/key-tree.js'
import { isReport } from './live-survey.js'
import { previewOf, type ValuePreview } from './value-preview.js'

/** A listing has no sizes, so any value can be large. Browsers open six connections to a host. */
const valuesAtOnce = 4
/** The oldest are evicted. */
const maxCachedValues = 2000

export interface LoadedValue {
  /** The listed revision that caused the read. The value can be newer. */
  readonly listedAt: number
  /** Undefined if the key was deleted after it was listed. */
  readonly preview: ValuePreview | undefined
  readonly isLeased: boolean
  readonly info: RevisionInfo | undefined
}

/** Reads the values of the visible rows, and reads one again only when its key has changed. */
export class VisibleValues {
  readonly #server: Server
  readonly #onChange: () => void
  readonly #term: SearchTerm | undefined
  readonly #loaded = new Map<Bytes, LoadedValue>()
  #visible: readonly Entry[] = []
  #isLoading = false
  #hasReports = false
  #error: Error | undefined

  constructor(server: Server, onChange: () => void, term?: SearchTerm) {
    this.#server = server
    this.#onChange = onChange
    this.#term = term
  }

  /** Why the last read failed. The next {@link show} tries again. */
  get error(): Error | undefined {
    return this.#error
  }

  /** Whether an instance report or a rollout state key has been in view. */
  get hasReports(): boolean {
    return this.#hasReports
  }

  get(key: Bytes): LoadedValue | undefined {
    return this.#loaded.get(key)
  }

  /** Replaces the visible rows, so fast scrolling skips those in between. */
  async show(visible: readonly Entry[]): Promise<void> {
    this.#visible = visible
    if (this.#isLoading) return
    this.#isLoading = true
    try {
      for (let batch = this.#missing(); batch.length > 0; batch = this.#missing()) {
        await this.#read(batch)
        this.#error = undefined
        this.#onChange()
      }
    } catch (error) {
      this.#error = error as Error
      this.#onChange()
    }
    this.#isLoading = false
  }

  /** Rows without a value come first, so that keys that keep changing cannot starve them. */
  #missing(): Entry[] {
    const listedAt = ({ name }: Entry) => this.#loaded.get(name)?.listedAt ?? 0
    return this.#visible
      .filter((entry) => listedAt(entry) !== entry.modRevision)
      .sort((a, b) => listedAt(a) - listedAt(b))
      .slice(0, valuesAtOnce)
  }

  async #read(batch: readonly Entry[]): Promise<void> {
    const readOne = async ({ name, modRevision: listedAt }: Entry) => {
      const { value, modRevision, lease } = await readKey(this.#server, name)
      const isLeased = lease !== '0'
      this.#hasReports ||= isRecordKey(name) || (isLeased && isReport(value))
      const preview = modRevision === '0' ? undefined : previewOf(name, value, this.#term)
      return { name, listedAt, modRevision, preview, isLeased }
    }
    const [values, { infos = [] }] = await Promise.all([
      Promise.all(batch.map(readOne)),
      this.#server.call<{ infos?: RevisionInfo[] }>('metastore/history/info', {
        keys: batch.map(({ name }) => toBase64(name)),
      }),
    ])
    for (const [at, { name, modRevision, ...loaded }] of values.entries()) {
      const info = infos[at]?.revision === modRevision ? infos[at] : undefined
      this.#loaded.delete(name)
      this.#loaded.set(name, { ...loaded, info })
    }
    for (const oldest of this.#loaded.keys()) {
      if (this.#loaded.size <= maxCachedValues) break
      this.#loaded.delete(oldest)
    }
  }
}

/** The first and last visible row. */
export type Seen = readonly [first: number, last: number]

export function useVisibleValues(
  rows: Rows,
  [first, last]: Seen,
  term?: SearchTerm,
): VisibleValues {
  const { server, status } = useSurroundings()
  const redraw = useRedraw()
  const values = useMemo(
    () => new VisibleValues(server, redraw, term),
    [server, term?.text, term?.matchesCase],
  )
  // Each poll brings a new status, and so repeats a read that failed.
  useEffect(() => {
    const visible = Array.from({ length: last - first + 1 }, (_, at) => rows[first + at]?.entry)
    values.show(visible.filter((entry) => entry !== undefined))
  }, [values, rows, first, last, status])
  useEffect(() => () => values.show([]), [values])
  return values
}
