import { createContext } from 'preact'
import { useContext, useLayoutEffect, useRef } from 'preact/hooks'
import { type Bytes, bytesOf } from '../base/bytes.js'
import { useRedraw } from '../base/hooks.js'
import { CallError, type Server } from '../base/server.js'
import { readKeys, type Version, type Versions, type Write, writeKeys } from './key-store.js'

export interface Draft {
  readonly text: string
  /** The version that was edited. */
  readonly seen: Version
}

/** A write whose outcome is unknown. */
interface Unconfirmed extends Write {
  /** Whether the key has been read since, and was unchanged. */
  readonly isChecked: boolean
}

/** `saved` has the new versions if the change was a save. */
type Listener = (saved?: Versions) => void

/** One user's unsaved edits, by key. They are kept in memory only. */
export class Drafts {
  #all: ReadonlyMap<Bytes, Draft> = new Map()
  readonly #reasons = new Map<Bytes, string>()
  readonly #saving = new Set<Bytes>()
  readonly #unconfirmed = new Map<Bytes, Unconfirmed>()
  readonly #listeners = new Set<Listener>()

  /** Replaced whenever a draft changes. */
  get all(): ReadonlyMap<Bytes, Draft> {
    return this.#all
  }

  get unconfirmed(): ReadonlyMap<Bytes, Unconfirmed> {
    return this.#unconfirmed
  }

  isSaving(key: Bytes): boolean {
    return this.#saving.has(key)
  }

  reasonOf(key: Bytes): string {
    return this.#reasons.get(key) ?? ''
  }

  setReason(key: Bytes, text: string): void {
    if (text === '') this.#reasons.delete(key)
    else this.#reasons.set(key, text)
    this.#notify()
  }

  /** Without a draft, an unconfirmed save is still followed. */
  set(key: Bytes, draft: Draft | undefined): void {
    const all = new Map(this.#all)
    if (draft === undefined) all.delete(key)
    else all.set(key, draft)
    this.#all = all
    this.#notify()
  }

  discard(key: Bytes): void {
    this.#unconfirmed.delete(key)
    this.set(key, undefined)
  }

  /** Marks `keys` as being saved during `run`, which may ask the user before it writes. */
  async whileSaving(keys: readonly Bytes[], run: () => Promise<void>): Promise<void> {
    for (const key of keys) this.#saving.add(key)
    this.#notify()
    try {
      await run()
    } finally {
      for (const key of keys) this.#saving.delete(key)
      this.#notify()
    }
  }

  /** Like {@link writeKeys}. If the outcome is unknown, {@link confirm} finds it out later. */
  async save(server: Server, writes: readonly Write[]): Promise<Versions | undefined> {
    try {
      const saved = await writeKeys(server, writes)
      if (saved !== undefined) this.#settle(saved)
      return saved
    } catch (error) {
      if (error instanceof CallError && error.isInconclusive) {
        for (const write of writes) this.#unconfirmed.set(write.key, { ...write, isChecked: false })
        this.#notify()
      }
      throw error
    }
  }

  /** Reads the keys of unconfirmed saves, and returns those that were saved after all. */
  async confirm(server: Server): Promise<Versions> {
    const writes = [...this.#unconfirmed.values()]
    const stored = await readKeys(server, [...this.#unconfirmed.keys()])
    const saved = new Map<Bytes, Version>()
    for (const write of writes) {
      const { key, value, seen } = write
      const version = stored.get(key)
      if (version === undefined || this.#unconfirmed.get(key) !== write) continue
      if (version.modRevision === seen.modRevision) {
        this.#unconfirmed.set(key, { ...write, isChecked: true })
      } else if (version.modRevision !== '0' && version.value === value) saved.set(key, version)
      else this.#unconfirmed.delete(key)
    }
    this.#settle(saved)
    return saved
  }

  /** Returns the function that unsubscribes. */
  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** What was typed during the save becomes a draft of the new version. */
  #settle(saved: Versions): void {
    for (const [key, seen] of saved) {
      const text = this.#all.get(key)?.text
      this.#unconfirmed.delete(key)
      this.#reasons.delete(key)
      this.set(key, text === undefined || bytesOf(text) === seen.value ? undefined : { text, seen })
    }
    this.#notify(saved)
  }

  #notify(saved?: Versions): void {
    for (const listener of this.#listeners) listener(saved)
  }
}

export const DraftsContext = createContext<Drafts | undefined>(undefined)

/** Returns the user's drafts, and renders the component again when they change. */
export function useDrafts(onSaved?: (saved: Versions) => void): Drafts {
  const drafts = useContext(DraftsContext)
  if (drafts === undefined) throw new Error('useDrafts must be called inside App')
  const redraw = useRedraw()
  const latest = useRef(onSaved)
  latest.current = onSaved
  useLayoutEffect(
    () =>
      drafts.subscribe((saved) => {
        if (saved !== undefined) latest.current?.(saved)
        redraw()
      }),
    [drafts],
  )
  return drafts
}
