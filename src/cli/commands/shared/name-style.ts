import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { type NameStyle, nameStyles } from '../../../transfer/keys/index.js'

/** Reads `--names`. */
export function nameStyleOf({ names }: { readonly names: string | undefined }): NameStyle {
  const style = nameStyles.find((each) => each === names)
  if (names === undefined || style !== undefined) return style
  throw configurationError(`--names must be one of ${nameStyles.join(', ')}, not ${quote(names)}`)
}
