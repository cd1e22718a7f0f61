// Guesses from a name whether its value is a secret.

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

/** A name such as `token_ttl` describes a secret. The folders above it still count. */
const description = new RegExp(
  `/[^/]* ${anyOf(`
    ttl timeout lifetime expiry expires expiration interval days hours minutes seconds ms
    enabled disabled required length type algorithm`)}(?: in| at)?/$`,
)

/** These also name switches, modes, sections and services, so the value decides. */
const ambiguousWords = /[ /](?:(?:master|redis)?auth(?: string| header)?|salt|pepper|cookie|sig)\/$/
const modes = anyOf(`
  true false yes no on off 0 1 null none enabled disabled required optional auto default basic digest
  bearer plain login password token jwt oauth2? oidc saml ldap kerberos iam m?tls md5 scram-sha-\\d+`)
const plainValue = new RegExp(
  `^(?:["']|(?!["']))${anyOf(String.raw`
    ${modes}?(?:["'\r\n,;&<}\]]|\s+[#}\]]|\s*$)
    \w+://
    [\w.-]+(?::\s|\x20=\x20)
    \s*<
    [[{]\s*(?:["'[\]{}]|[\w.-]+\s*[:=,\]]|$)`)}`,
  'i',
)

function wordsOf(name: string): string {
  return `/${name}/`
    .replace(/(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g, ' ')
    .toLowerCase()
    .replace(/[^a-z\d]+/g, (gap) => (gap.includes('/') ? '/' : ' '))
    .replace(description, '/-/')
}

/**
 * Returns whether a key, variable or field name suggests a password, token or private key. It
 * compares words, so `apiKey` and `secrets/x` match, but `tokenizer` and `public_key` do not.
 */
export function looksSecret(name: string): boolean {
  return kindOf(name) === 'secret'
}

/** Like {@link looksSecret}, but also true for a name such as `REDIS_AUTH` with an opaque value at `start`. */
export function namesSecret(name: string, text: string, start = 0): boolean {
  const kind = kindOf(name)
  if (kind !== 'ambiguous') return kind === 'secret'
  return !plainValue.test(text.slice(start, start + 80))
}

type NameKind = 'secret' | 'ambiguous' | 'plain'

/** A diff asks about each name twice, because both versions of a value have the same key and fields. */
const recentKinds = new Map<string, NameKind>()
const maxRecentNames = 64
const maxRecentLength = 500

function kindOf(name: string): NameKind {
  let kind = recentKinds.get(name)
  if (kind !== undefined) return kind
  const words = wordsOf(name)
  if (secretWords.test(words)) kind = 'secret'
  else kind = ambiguousWords.test(words) ? 'ambiguous' : 'plain'
  if (recentKinds.size === maxRecentNames) recentKinds.clear()
  if (name.length <= maxRecentLength) recentKinds.set(name, kind)
  return kind
}
