export function Warnings({ warnings }: { readonly warnings: readonly string[] }) {
  return (
    <>
      {warnings.map((warning) => (
        <p key={warning} role="alert" class="note">
          {`Warning: ${warning}.`}
        </p>
      ))}
    </>
  )
}
