import { type ByteString, fromByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'

export function quotePrefix(prefix: ByteString): string {
  return quote(fromByteString(prefix).toString())
}
