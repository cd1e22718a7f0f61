import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { type Bytes, bytesOf, textOf } from '../base/bytes.js'
import type { Question } from '../base/confirmation.js'
import { useSurroundings } from '../base/hooks.js'
import { CallError } from '../base/server.js'
import type { Reason } from '../history/reason.js'
import { useDrafts } from './drafts.js'
import { isLeaseGone, type Version } from './key-store.js'

export interface DraftOptions {
  readonly name: Bytes
  readonly latest: Version
  readonly reason: Reason
  /** Called after a save that did not succeed, because the key may have changed. */
  readonly onOutdated: () => void
}

const saveWithoutLease: Question = {
  title: 'Save without a lease?',
  consequence:
    'The lease of this key expired or was revoked. Without a lease, the key is permanent.',
  action: 'Save as a permanent key',
}

/** The edited text of a key. It survives concurrent changes, and can change while it is saved. */
export function useDraft({ name, latest, reason, onOutdated }: DraftOptions) {
  const { tell, confirm } = useSurroundings()
  const drafts = useDrafts()
  const current = useMemo(() => textOf(latest.value), [latest.value])
  const draft = drafts.all.get(name)
  const isSaving = drafts.isSaving(name)
  const [violation, setViolation] = useState<string>()
  const seen = draft?.seen ?? latest
  const isAbsent = latest.modRevision === '0'
  const isGone = isAbsent && seen.modRevision !== '0'
  const isEdited = draft !== undefined && (isSaving || isAbsent || draft.text !== current)
  const text = draft?.text ?? current
  const unconfirmed = isEdited && !isSaving ? drafts.unconfirmed.get(name) : undefined
  const change = (typed: string) =>
    drafts.set(name, { text: typed, seen: drafts.all.get(name)?.seen ?? latest })
  useLayoutEffect(() => {
    if (isEdited) return
    setViolation(undefined)
    if (draft !== undefined) drafts.set(name, undefined)
  }, [draft, isEdited])

  const write = async (formerLease: string): Promise<void> => {
    try {
      const value = bytesOf(text ?? '')
      if (await drafts.save(reason.server, [{ key: name, value, seen: latest, formerLease }])) {
        tell('Saved.')
      } else onOutdated()
    } catch (error) {
      if (!isLeaseGone(error)) throw error
      if (await confirm(saveWithoutLease)) await write('0')
    }
  }
  const save = async () => {
    setViolation(undefined)
    // A new key can be saved empty, without any typing.
    if (draft === undefined) change('')
    try {
      const { questionAbout } = await import('./syntax.js')
      const question = questionAbout(textOf((isGone ? seen : latest).value) ?? '', text ?? '')
      if (question === undefined || (await confirm(question))) await write(seen.lease)
    } catch (error) {
      if (error instanceof CallError && error.violatesSchema) setViolation(error.message)
      else tell(`Save failed: ${(error as Error).message}`)
      onOutdated()
    }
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
    /** The last save, if its outcome is unknown. */
    unconfirmed: unconfirmed && { isChecked: unconfirmed.isChecked },
    wasLeased: seen.lease !== '0',
    /** While saving, a newer version may be this draft's own. */
    isOvertaken: isEdited && !isSaving && seen.modRevision !== latest.modRevision,
    change,
    discard: () => drafts.discard(name),
    /** Replaces the latest version that the user was shown. */
    save: () => drafts.isSaving(name) || drafts.whileSaving([name], save),
  }
}
