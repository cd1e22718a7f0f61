/** A JSON Schema with the files that it refers to, as `PrefixSchema` in `rules.proto`. */
export interface SchemaBundle {
  readonly files: readonly { readonly name: string; readonly json: string }[]
  /** Whether values with references are left to the instances that expand them. */
  readonly expands?: boolean | undefined
  /** Whether formats such as `uri` follow their standards exactly. */
  readonly exactFormats?: boolean | undefined
}
