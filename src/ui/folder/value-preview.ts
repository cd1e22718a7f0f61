import { maskSecrets } from '../../domain/keys/secrets.js'
import { type Bytes, excerpt, shown } from '../base/bytes.js'

const maxShownBytes = 200

/** The start of a value, on one line. */
export interface ValuePreview {
  readonly text: string
  /** Replaces `text` until it is revealed. Undefined if `text` has no secret. */
  readonly masked: string | undefined
  /** Set if the value is shortened, unless its size would say something about a secret. */
  readonly fullBytes: number | undefined
}

export function previewOf(key: Bytes, value: Bytes): ValuePreview {
  // Masks before it shortens, because what follows a secret can be what identifies it.
  const masked = maskSecrets(key, value)
  const text = lineOf(value)
  const maskedText = masked === undefined ? text : lineOf(masked)
  return {
    text,
    masked: maskedText === text ? undefined : maskedText,
    fullBytes: masked === undefined && value.length > maxShownBytes ? value.length : undefined,
  }
}

function lineOf(value: Bytes): string {
  return excerpt(value, maxShownBytes, (bytes) => shown(bytes.replace(/[\t\r\n][ \t\r\n]*/g, ' ')))
}
