import { describe, expect, it } from 'vitest'
import { looksSecret } from '../../src/base/secrets.js'

const words = (text: string) => text.trim().split(/\s+/)

describe('looksSecret', () => {
  it('recognizes passwords, tokens and private keys in any naming style', () => {
    const names = words(`
      db/password DB_PASS apiKey APIKey apikey client-secret tls.key tls/key secrets/x credentials
      privateKey PGPASSWORD password2 MYSQL_PWD GITHUB_TOKEN authtoken tokens/alice api_keys/0
      AWS_SECRET_ACCESS_KEY STRIPE_KEY server-key.pem ssh/id_rsa DBPassword headers/Authorization`)
    expect(names.filter((name) => !looksSecret(name))).toEqual([])
  })

  it('compares words, not substrings', () => {
    const names = words(`
      tokenizer max_tokens maxTokens tokens_per_minute passthrough bypass compass cache/key_prefix
      public_key ssh/publicKey id_rsa.pub secretary monkey keyboard key keys/a app/key1 sort_key
      author db/host`)
    expect(names.filter(looksSecret)).toEqual([])
  })
})
