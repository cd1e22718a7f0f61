// Guesses which values are secrets, to keep them off screens. The web UI shares this module.

/** Replaces a secret of any length. */
export const secretMask = '********'

const anyOf = (words: string) => `(?:${words.trim().split(/\s+/).join('|')})`

/** These also count at the end of a longer word, as in `PGPASSWORD`. */
const endings = anyOf('passwords? passwd passphrases? passcodes? secrets? credentials? token')
const wholeWords = anyOf(`
  (?:db|ssh|user|admin|root|smtp|mail|key|store|require)?(?:pass|pwd?) creds? psk jwt bearer
  authorization basic.?auth dockerconfigjson keystore p12 pfx id.(?:rsa|dsa|ecdsa|ed25519)(?!.pub)`)
const secretKinds = anyOf(`
  api private priv secret access auth signing encryption master license ssh tls ssl hmac aes`)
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
