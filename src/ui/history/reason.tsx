import { useState } from 'preact/hooks'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'

/** The reason for the next write. */
export interface Reason {
  readonly text: string
  readonly set: (text: string) => void
  /** Sends the reason with its requests. */
  readonly server: Server
}

export function useReason(fallback = ''): Reason {
  const { server } = useSurroundings()
  const [text, set] = useState('')
  return { text, set, server: server.withReason(text.trim() || fallback) }
}

export interface ReasonFieldProps {
  readonly reason: Reason
  readonly label?: string
}

export function ReasonField({ reason, label = 'Reason' }: ReasonFieldProps) {
  return (
    <input
      class="reason-field"
      aria-label={label}
      placeholder={`${label} (optional)`}
      value={reason.text}
      onInput={({ currentTarget }) => reason.set(currentTarget.value)}
    />
  )
}
