// Keeps the credentials that users write into URLs out of errors, logs and status reports.

/**
 * Replaces the user, password and query values in a URL or a list of URLs, valid or not. Call this
 * before the text is split or truncated.
 */
export function redactUrl(text: string): string {
  const rest = withoutUser(text)
  return rest.includes(':') ? rest.replace(/([?&][\w.-]{1,200}=).+/s, '$1********') : rest
}

/** A password can contain any delimiter, so everything from the first scheme to the last `@` goes. */
function withoutUser(text: string): string {
  const at = text.lastIndexOf('@')
  const colon = text.indexOf(':')
  if (colon < 0 || at < colon) return text
  // A URL that was resolved as a path has only one slash left.
  const head = /^[^:]*:\/\/?/.exec(text)?.[0] ?? ''
  const isPath = /^\/(?:[a-z]:\/)?[^:]*$/i.test(text.slice(head.length, at))
  return isPath ? text : `${head}********${text.slice(at)}`
}

/** Applies {@link redactUrl} to the URLs in a finished message, such as one from the file system. */
export function redactUrlsIn(message: string): string {
  if (!message.includes('@')) return message
  return message.replace(/\S+/g, (word) => {
    const scheme = word.indexOf(':/')
    const colon = word.indexOf(':', scheme + 1)
    return scheme >= 0 && colon >= 0 && word.includes('@', colon) ? redactUrl(word) : word
  })
}
