import { useState } from 'preact/hooks'

export interface ConfirmedButtonProps {
  readonly title: string
  /** The label after the first click. */
  readonly question: string
  readonly run: (event: { readonly currentTarget: Element }) => unknown
}

/** A two-click button for irreversible actions. */
export function ConfirmedButton({ title, question, run }: ConfirmedButtonProps) {
  const [isAsking, setIsAsking] = useState(false)
  return (
    <button
      type="button"
      class="danger"
      onBlur={() => setIsAsking(false)}
      onClick={({ currentTarget, detail }) => {
        // The second click of a double click is not a confirmation.
        if (detail > 1) return
        setIsAsking(!isAsking)
        if (isAsking) run({ currentTarget })
      }}
    >
      {isAsking ? question : title}
    </button>
  )
}
