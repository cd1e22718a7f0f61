// Guesses which values are secrets, to keep them off screens. The web UI shares this module.

import { markBytes } from '../../base/encoding/text-decoding.js'

/** Replaces a secret of any length. */
export const secretMask = '********'

const anyOf = (words: string) => `(?:${words.trim().split(/\s+/).join('|')})`

/** These also count at the end of a longer word, as in `PGPASSWORD`. */
const endings = anyOf('passwords? passwd passphrases? passcodes? secrets? credentials? token')
const wholeWords = anyOf(`
  (?:db|ssh|user|admin|root|smtp|mail|key|store|require)?(?:pass|pwd?) creds? psk jwt bearer
  authorization basic.?auth dockerconfigjson keystore p12 pfx id.(?:rsa|dsa|ecdsa|ed25519)(?!.pub)`)
const secretKinds = anyOf(`
  api private priv secret access account auth signing encryption master license ssh tls ssl hmac aes`)
const plainKinds = anyOf(`
  public pub publishable cache sort partition primary foreign routing shard hash range row lock
  idempotency lookup group index`)
const quantities = anyOf('max min num total input output prompt completion count limit per')

/** Matches lowercase words that are each surrounded by a space or a slash. */
const secretWords = new RegExp(
  [
    `${endings}\\d*[ /]`,
    `[ /]${wholeWords}\\d*[ /]`,
    `${secretKinds}[ /]?keys?\\d*[ /]`,
    `(?<![ /]${quantities})[ /]tokens[ /](?!${quantities}[ /])`,
    // Any other kind of key, such as `STRIPE_KEY`.
    `\\w(?<![ /]${plainKinds})[ /]key(?: pem)?/$`,
    `\\w(?<![ /](?:${plainKinds}|${quantities}))[ /]keys/$`,
    // Anyone who knows a webhook's URL can post to it.
    '(?: webhook|web ?hooks?[ /]ur[il]s?)/$',
  ].join('|'),
)

/**
 * Returns whether a key, variable or field name suggests a password, token or private key. It
 * compares words, so `apiKey` and `secrets/x` match, but `tokenizer` and `public_key` do not.
 */
export function looksSecret(name: string): boolean {
  const words = `/${name}/`
    .replace(/(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g, ' ')
    .toLowerCase()
    .replace(/[^a-z\d]+/g, (gap) => (gap.includes('/') ? '/' : ' '))
  return secretWords.test(words)
}

/** A secret within a value. */
interface Span {
  readonly start: number
  readonly end: number
  /** The field's name, which pairs the secrets of two versions. */
  readonly name: string
  /** Whether the mask needs quotes to keep JSON valid. */
  readonly isJson?: boolean
}

/** Closing quotes are optional, so that malformed text also takes linear time. */
const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{},:]|[^ \t\r\n"[\]{},:]+/gs
const pairNames = /^"(?:name|key)"$/
const settingNames = /^([ \t]*)(?:export |- )?["']?([\w.-]{1,200})["']?[ \t]*[=:][ \t]*/gm
const parameterNames = /[?&;,"' \t]([\w.-]{1,200})=(?!=)/g
const referenceDefaults = /\$\{([\w.-]{1,200}):-([^}]*)/dg
const privateKeys = /-----BEGIN [A-Z\d ]{0,40}PRIVATE KEY.*?(?:-----END [A-Z\d ]{0,60}-----|$)/dgs
const urlPasswords = /:\/\/[^ \t\r\n/:"]*:([^ \t\r\n/"]+)@/dg
/** With these schemes, a user without a real password is a token. */
const urlTokens = /(?:https?|wss?|nats|rediss?):\/\/([^ \t\r\n/:"?#,]+)(?::|:x-oauth-basic)?@/dgi
/** What follows a host such as `hooks.slack.com`, a path such as `/api/webhooks/`, or a bot's ID. */
const webhookPaths =
  /https?:\/\/(?:[\w.:/-]{0,200}?\b(?:web)?hooks?(?:\.[\w.:-]{1,200})?\/|api\.telegram\.org\/bot\d+:)([\w.~%@/?&=+-]+)/dgi
/** Go's MySQL driver: `user:password@tcp(host)/db`, or `user:password@/db`. */
const dsnPasswords =
  /(?:^|[\s"'=])[\w.-]{1,200}:(?!\/\/)([^\s"]{1,200})@(?:(?:tcp[46]?|unix)\(|\/)/dg
/** Oracle's JDBC driver: `jdbc:oracle:thin:user/password@host`. */
const oraclePasswords = /jdbc:oracle:\w{1,10}:[\w$#]{1,200}\/(\S{1,200})@/dg
const secretPatterns = [
  privateKeys,
  urlPasswords,
  urlTokens,
  webhookPaths,
  dsnPasswords,
  oraclePasswords,
]

function* jsonSecrets(key: string, text: string): Generator<Span> {
  const parents: string[] = []
  let [name, previous] = [key.slice(-200), '']
  let secret: { readonly depth: number; start?: number } | undefined
  for (const { 0: token, index } of text.matchAll(jsonTokens)) {
    if (secret !== undefined) secret.start ??= index
    if (token === '{' || token === '[') parents.push(name)
    else if (token === '}' || token === ']') name = parents.pop() ?? ''
    if (secret?.start !== undefined && parents.length <= secret.depth) {
      yield { start: secret.start, end: index + token.length, name, isJson: true }
      secret = undefined
    } else if (secret === undefined && token === ':') {
      name = previous.slice(-200)
      if (looksSecret(`${parents.at(-1)}/${name}`)) secret = { depth: parents.length }
    }
    previous = token
  }
  if (secret?.start !== undefined) yield { start: secret.start, end: text.length, name }
}

/** Finds `name = value` and `name: value` lines, each with the lines indented under it. */
function* settingSecrets(text: string): Generator<Span> {
  let end = 0
  /** What a `name: DB_PASS` line calls the `value:` line after it. */
  let label = ''
  for (const { 0: head, 1: indent = '', 2: field = '', index } of text.matchAll(settingNames)) {
    const start = index + head.length
    const name = field === 'value' ? label : field
    label = field === 'name' ? (/^.*/.exec(text.slice(start, start + 200))?.[0] ?? '') : ''
    if (index < end || !looksSecret(name)) continue
    const rest = /[\r\n]+([ \t]*)|$/g
    rest.lastIndex = start
    let next = rest.exec(text)
    while ((next?.[1]?.length ?? 0) > indent.length) next = rest.exec(text)
    end = next?.index ?? text.length
    if (end > start) yield { start, end, name }
  }
}

/** Finds the `value` of JSON objects such as `{"name":"DB_PASS","value":"x"}`, in either order. */
function* jsonPairSecrets(text: string): Generator<Span> {
  const parents: { field?: string; name?: string; start?: number; value?: [number, number] }[] = []
  let [previous, previousEnd] = ['', 0]
  for (const { 0: token, index } of text.matchAll(jsonTokens)) {
    const parent = parents.at(-1) ?? {}
    if (previous === ':') {
      if (parent.field === '"value"') parent.start = index
      else if (pairNames.test(parent.field ?? '') && looksSecret(token)) parent.name = token
    }
    if (token === ':') parent.field = previous.toLowerCase()
    else if (token === '{' || token === '[') parents.push({})
    else if (token === ',' || token === '}' || token === ']') {
      if (parent.field === '"value"') parent.value = [parent.start ?? index, previousEnd]
      parent.field = ''
      if (token !== ',') {
        const { name, value } = parents.pop() ?? {}
        if (name && value) yield { start: value[0], end: value[1], name, isJson: true }
      }
    }
    previous = token
    previousEnd = index + token.length
  }
}

/** Matches a value in quotes or ODBC's braces, or else one without any of the characters in `ends`. */
function parameterValue(doubleQuoted: string, ends: string): RegExp {
  const singleQuoted = `'(?:[^'"\\r\\n]|''){0,4000}'`
  const bare = String.raw`(?:[^${ends}\r\n;"\\]+|\\.){1,1000}`
  const braced = String.raw`\{(?:[^}"\r\n]|\}\}){0,4000}(?:${bare})?`
  return new RegExp([doubleQuoted, singleQuoted, braced, bare].join('|'), 'y')
}

const parameterValuesWith = (doubleQuoted: string) => ({
  afterSemicolon: parameterValue(doubleQuoted, ''),
  other: parameterValue(doubleQuoted, ' \t&'),
})

const parameterValues = {
  inText: parameterValuesWith(String.raw`"(?:[^"\\\r\n]|\\.|""){0,4000}"?`),
  inJson: parameterValuesWith(String.raw`\\"(?:[^"\\]|\\[^"]|\\"\\"){0,4000}\\"`),
}

/** Finds `password=x` within a line, as in a URL's query or a connection string. */
function* parameterSecrets(text: string, isJson: boolean): Generator<Span> {
  const values = isJson ? parameterValues.inJson : parameterValues.inText
  let end = 0
  for (const { 0: head, 1: name = '', index } of text.matchAll(parameterNames)) {
    if (index < end || !looksSecret(name)) continue
    const start = index + head.length
    // Between semicolons, a value can contain spaces and "&".
    const value = head.startsWith(';') ? values.afterSemicolon : values.other
    value.lastIndex = start
    if (!value.test(text)) continue
    end = value.lastIndex
    yield { start, end, name }
  }
}

/** Finds the default of a reference to a secret, as in `${DB_PASSWORD:-x}`. */
function* defaultSecrets(text: string): Generator<Span> {
  for (const { 1: name = '', indices } of text.matchAll(referenceDefaults)) {
    const [start, end] = indices?.[2] ?? [0, 0]
    if (end > start && looksSecret(name)) yield { start, end, name }
  }
}

/** Returns the text in a JSON string, which is how `import --typed` stores text. */
function unquoted(value: string): string | undefined {
  try {
    return value.startsWith('"') ? JSON.parse(value) : undefined
  } catch {
    return undefined
  }
}

function* matchedSecrets(text: string, pattern: RegExp): Generator<Span> {
  for (const { indices } of text.matchAll(pattern)) {
    const [start, end] = indices?.at(-1) ?? [0, 0]
    yield { start, end, name: '' }
  }
}

/** Returns a value's secrets in order, with overlapping ones merged. */
function findSecrets(key: string, value: string): Span[] {
  if (looksSecret(key)) return [{ start: 0, end: value.length, name: '' }]
  const text = unquoted(value)
  if (text === undefined) return secretsInText(key, value)
  // Converts ascending offsets in the text to offsets in its JSON spelling.
  let [inText, inValue] = [0, 1]
  const spelled = (offset: number): number => {
    for (; inText < offset; inText++) {
      if (value[inValue] !== '\\') inValue++
      else inValue += value[inValue + 1] === 'u' ? 6 : 2
    }
    return inValue
  }
  return secretsInText(key, text).map(({ start, end, name }) => ({
    start: spelled(start),
    end: spelled(end),
    name,
  }))
}

/** Matches text, where `\s` includes the byte order mark, and byte strings. */
const jsonStart = new RegExp(String.raw`^(?:${markBytes})?\s*(?:\{|\[\s*[^\sa-zA-Z])`)

function secretsInText(key: string, value: string): Span[] {
  const isJson = jsonStart.test(value)
  const found = [
    ...(isJson ? [...jsonSecrets(key, value), ...jsonPairSecrets(value)] : settingSecrets(value)),
    ...parameterSecrets(value, isJson),
    ...defaultSecrets(value),
    ...secretPatterns.flatMap((pattern) => [...matchedSecrets(value, pattern)]),
  ]
  const spans: Span[] = []
  for (const span of found.sort((a, b) => a.start - b.start)) {
    const last = spans.at(-1)
    if (last === undefined || span.start >= last.end) spans.push(span)
    else spans[spans.length - 1] = { ...last, end: Math.max(last.end, span.end) }
  }
  return spans
}

/**
 * Masks the whole value if its key looks secret, and otherwise its secret-looking fields, PEM
 * private keys and secrets in URLs. Takes text or byte strings, and returns undefined if there is
 * nothing to mask. Secrets that differ from those in `previous` are marked, for a diff.
 */
export function maskSecrets(key: string, value: string, previous?: string): string | undefined {
  const spans = findSecrets(key, value)
  if (spans.length === 0) return undefined
  const earlier = new Map<string, string[]>()
  const earlierSpans = previous === undefined ? [] : findSecrets(key, previous)
  for (const { start, end, name } of earlierSpans.reverse()) {
    if (!earlier.has(name)) earlier.set(name, [])
    earlier.get(name)?.push(previous?.slice(start, end) ?? '')
  }
  let [masked, at] = ['', 0]
  for (const { start, end, name, isJson } of spans) {
    const secret = value.slice(start, end)
    const isChanged = (earlier.get(name)?.pop() ?? secret) !== secret
    const mask = isChanged ? `${secretMask} (changed)` : secretMask
    masked += value.slice(at, start) + (isJson ? `"${mask}"` : mask)
    at = end
  }
  return masked + value.slice(at)
}

/** Two versions of a value. Undefined means that the key does not exist. */
/** A shorter value, such as `1` or `true`, would match unrelated text. */
const minQuotedSecretLength = 5

/** Masks what looks like a secret in a command's output, and the secret variables that the command was given. */
export function maskOutput(output: string, variables: Iterable<readonly [string, string]>): string {
  const text = [...variables]
    .filter(([name, value]) => value.length >= minQuotedSecretLength && looksSecret(name))
    .sort(([, a], [, b]) => b.length - a.length)
    .reduce((text, [, value]) => text.replaceAll(value, secretMask), output)
  return maskSecrets('', text) ?? text
}

export interface ValuePair {
  readonly before: string | undefined
  readonly after: string | undefined
}

/** Masks both sides of a diff. Returns undefined if neither has a secret. */
export function maskDiff(key: string, { before, after }: ValuePair): ValuePair | undefined {
  const old = before === undefined ? undefined : maskSecrets(key, before)
  const wanted = after === undefined ? undefined : maskSecrets(key, after, before)
  if (old === undefined && wanted === undefined) return undefined
  return { before: old ?? before, after: wanted ?? after }
}
