import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { type Bytes, bytesOf, textOf } from '../base/bytes.js'
import type { Question } from '../base/confirmation.js'
import { useSurroundings } from '../base/hooks.js'
import { CallError } from '../base/server.js'
import { useLeaveGuard } from '../base/unsaved.js'
import type { Reason } from '../history/reason.js'
import { isLeaseGone, type Version, writeKey } from './key-store.js'

export interface DraftOptions {
  readonly name: Bytes
  readonly latest: Version
  readonly reason: Reason
  /** Reports the saved version, or undefined if the key must be read again. */
  readonly onWritten: (saved: Version | undefined) => void
}

const saveWithoutLease: Question = {
  title: 'Save without a lease?',
  consequence:
    'The lease of this key expired or was revoked. Without a lease, the key is permanent.',
  action: 'Save as a permanent key',
}

/** The edited text of a key. It survives concurrent changes, and can change while it is saved. */
export function useDraft({ name, latest, reason, onWritten }: DraftOptions) {
  const { tell, confirm } = useSurroundings()
  const current = useMemo(() => textOf(latest.value), [latest.value])
  const [draft, setDraft] = useState<{ readonly text: string; readonly seen: Version }>()
  const [isSaving, setIsSaving] = useState(false)
  const [violation, setViolation] = useState<string>()
  const seen = draft?.seen ?? latest
  const isGone = latest.modRevision === '0' && seen.modRevision !== '0'
  const isEdited = draft !== undefined && (isSaving || isGone || draft.text !== current)
  const text = draft?.text ?? current
  const discard = () => {
    setDraft(undefined)
    setViolation(undefined)
  }
  useLayoutEffect(() => {
    if (draft !== undefined && !isEdited) discard()
  }, [draft, isEdited])
  useLeaveGuard(name, isEdited)

  const write = async (lease: string): Promise<void> => {
    try {
      const saved = await writeKey(reason.server, name, bytesOf(text ?? ''), latest, lease)
      if (saved !== undefined) {
        reason.set('')
        setDraft((typed) => typed && { text: typed.text, seen: saved })
        tell('Saved.')
      }
      onWritten(saved)
    } catch (error) {
      if (!isLeaseGone(error)) throw error
      if (await confirm(saveWithoutLease)) await write('0')
    }
  }
  const save = async () => {
    setIsSaving(true)
    setViolation(undefined)
    try {
      const { questionAbout } = await import('./syntax.js')
      const question = questionAbout(textOf((isGone ? seen : latest).value) ?? '', text ?? '')
      if (question === undefined || (await confirm(question))) await write(seen.lease)
    } catch (error) {
      if (error instanceof CallError && error.violatesSchema) setViolation(error.message)
      else tell(`Save failed: ${(error as Error).message}`)
      onWritten(undefined)
    }
    setIsSaving(false)
  }
  return {
    /** The stored value, or undefined if it is binary. */
    current,
    text,
    baseRevision: seen.modRevision,
    isEdited,
    isSaving,
    isGone,
    /** Why the schema rejected the last save. It stays while the user corrects the value. */
    violation,
    wasLeased: seen.lease !== '0',
    /** While saving, a newer version may be this draft's own. */
    isOvertaken: isEdited && !isSaving && seen.modRevision !== latest.modRevision,
    change: (typed: string) => setDraft((last) => ({ text: typed, seen: last?.seen ?? latest })),
    discard,
    /** Replaces the latest version that the user was shown. */
    save: () => isSaving || save(),
  }
}
