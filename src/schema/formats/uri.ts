// URIs (RFC 3986) and URI templates (RFC 6570). Each check takes linear time.

import { isIPv6 } from 'node:net'

/** Splits any text at the delimiters, so it never fails after a long match. */
const components =
  /^(?:(?<scheme>[^:/?#]+):)?(?:\/\/(?<authority>[^/?#]*))?(?<path>[^#]*)(?:#(?<fragment>.*))?$/s
const schemePattern = /^[a-z][a-z\d+.-]*$/i
/** A path with its query, or a fragment. */
const pathPattern = /^[\w.~!$&'()*+,;=%:@/?-]*$/
const authorityPattern =
  /^(?:[\w.~!$&'()*+,;=%:-]*@)?(?:\[(?<literal>[^\]]*)\]|[\w.~!$&'()*+,;=%-]*)(?::\d*)?$/
const futureAddress = /^v[\da-f]+\.[\w.~!$&'()*+,;=:-]+$/i
const badEscape = /%(?![\da-f]{2})/i

export function isUri(text: string): boolean {
  return components.exec(text)?.groups?.scheme !== undefined && isUriReference(text)
}

export function isUriReference(text: string): boolean {
  const { scheme, authority = '', path = '', fragment = '' } = components.exec(text)?.groups ?? {}
  return (
    // A colon later in the first segment ends a scheme.
    (scheme === undefined ? !text.startsWith(':') : schemePattern.test(scheme)) &&
    isAuthority(authority) &&
    pathPattern.test(path) &&
    pathPattern.test(fragment) &&
    !badEscape.test(text)
  )
}

function isAuthority(text: string): boolean {
  const match = authorityPattern.exec(text)
  const literal = match?.groups?.literal
  if (literal === undefined) return match !== null
  // Node also accepts a zone.
  return futureAddress.test(literal) || (isIPv6(literal) && !literal.includes('%'))
}

const expression = /\{([^{}]*)\}/
const badLiteral = /[\p{Cc}\p{Cs}\p{NChar} "<>\\^`{|}\ufff0-\ufffd\u{e0000}-\u{e0fff}]/u
const variable = /^(?!\.|.*\.\.)[\w%.]*[\w%](?::[1-9]\d{0,3}|\*)?$/

/** Rejects the operators that the RFC reserves, since nothing can expand them. */
export function isUriTemplate(text: string): boolean {
  if (badEscape.test(text)) return false
  // Literals and expressions alternate.
  return text.split(expression).every((part, index) => {
    if (index % 2 === 0) return !badLiteral.test(part)
    const variables = part.replace(/^[+#./;?&]/, '').split(',')
    return variables.every((each) => variable.test(each))
  })
}
