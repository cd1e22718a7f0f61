export interface TextFieldProps {
  readonly label: string
  readonly placeholder: string
  readonly value: string
  readonly onChange: (value: string) => void
}

/** A labelled input for a name or a time. */
export function TextField({ label, placeholder, value, onChange }: TextFieldProps) {
  return (
    <label>
      {label}
      <input
        placeholder={placeholder}
        spellcheck={false}
        autocapitalize="off"
        value={value}
        onInput={({ currentTarget }) => onChange(currentTarget.value)}
      />
    </label>
  )
}
