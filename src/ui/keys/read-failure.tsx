export interface ReadFailureProps {
  readonly error: Error
  /** Whether the result of an earlier read is still shown. */
  readonly isStale: boolean
}

export function ReadFailure({ error, isStale }: ReadFailureProps) {
  return <p class="hint">{isStale ? `May be out of date: ${error.message}.` : error.message}</p>
}
