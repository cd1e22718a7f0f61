import { booleanOf } from '../../parsing/request-flags.js'

interface Flags {
  readonly typed: string | undefined
}

/** Returns undefined without `--typed`. */
export function typedOf({ typed }: Flags): boolean | undefined {
  return booleanOf('typed', typed)
}

/** Whether `run` or `export` decodes the stored values. */
export function decodesValues(flags: Flags): boolean {
  return typedOf(flags) ?? true
}
