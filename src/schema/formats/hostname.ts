// Host names (RFC 1123), whose `xn--` labels must be valid in IDNA2008 (RFC 5891 to 5893).

import { domainToASCII, domainToUnicode } from 'node:url'

const maxLength = 253
const labelPattern = /^(?!-)[a-z\d-]{1,63}(?<!-)$/i

/** Letters, marks and digits, and the exceptions that are allowed at least in some contexts. */
const allowed =
  /^(?:[\p{Ll}\p{Lo}\p{Lm}\p{Mn}\p{Mc}\p{Nd}\u00b7\u0375\u05f3\u05f4\u06fd\u06fe\u0f0b\u3007\u30fb-]|\p{Join_Control})+$/u
const forbidden = [
  /^-|-$|^..--|^\p{M}/u,
  // Exceptions, marks for symbols and music, and old Hangul letters.
  /[\u0640\u07fa\u3031-\u3035\u303b]|[\u302e-\u302f]/u,
  /[\u20d0-\u20ff\u{1d100}-\u{1d24f}]/u,
  /[\u1100-\u11ff\ua960-\ua97f\ud7b0-\ud7ff]/u,
  // Characters outside the context that they need.
  /(?<!l)\u00b7|\u00b7(?!l)/u,
  /\u0375(?!\p{sc=Greek})/u,
  /(?<!\p{sc=Hebrew})[\u05f3\u05f4]/u,
  /^(?=.*\u30fb)[^\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Han}]*$/u,
  /^(?=.*[\u0660-\u0669]).*[\u06f0-\u06f9]/u,
]
/** The blocks of right-to-left scripts, without the digits that count as European. */
const rightToLeft = /[\u0590-\u06ef\u06fa-\u08ff\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u

export function isHostname(text: string): boolean {
  if (text.length > maxLength) return false
  const labels = text.split('.')
  if (!labels.every((label) => labelPattern.test(label))) return false
  const decoded = labels.map((label) => decode(label.toLowerCase()))
  if (!decoded.every((label) => label !== undefined)) return false
  // In a name with right-to-left text, every label starts with a letter.
  return !rightToLeft.test(decoded.join('')) || decoded.every((label) => /^\p{L}/u.test(label))
}

/** Node checks normalization, joiners and direction, but allows more characters than IDNA2008. */
function decode(label: string): string | undefined {
  if (!label.startsWith('xn--')) return label
  const decoded = domainToUnicode(label)
  const isValid =
    domainToASCII(decoded) === label &&
    allowed.test(decoded) &&
    !forbidden.some((pattern) => pattern.test(decoded))
  return isValid ? decoded : undefined
}
