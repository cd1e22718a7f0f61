import { describe, expect, it } from 'vitest'
import { looksSecret, maskDiff, maskSecrets } from '../../../src/domain/keys/secrets.js'

const words = (text: string) => text.trim().split(/\s+/)

describe('looksSecret', () => {
  it('recognizes passwords, tokens and private keys in any naming style', () => {
    const names = words(`
      db/password DB_PASS apiKey APIKey apikey client-secret tls.key tls/key secrets/x credentials
      privateKey PGPASSWORD password2 MYSQL_PWD GITHUB_TOKEN authtoken tokens/alice api_keys/0
      AWS_SECRET_ACCESS_KEY STRIPE_KEY server-key.pem ssh/id_rsa DBPassword headers/Authorization
      APP_KEYS app/keys SLACK_WEBHOOK alerts/webhookUrl webhook/url`)
    expect(names.filter((name) => !looksSecret(name))).toEqual([])
  })

  it('compares words, not substrings', () => {
    const names = words(`
      tokenizer max_tokens maxTokens tokens_per_minute passthrough bypass compass cache/key_prefix
      public_key ssh/publicKey id_rsa.pub secretary monkey keyboard key keys/a app/key1 sort_key
      author db/host max_keys public_keys webhook/timeout WEBHOOK_RETRIES`)
    expect(names.filter(looksSecret)).toEqual([])
  })
})

describe('maskSecrets', () => {
  const pem = '-----BEGIN EC PRIVATE KEY-----\nAAAA\n-----END EC PRIVATE KEY-----'

  it.each([
    ['db/password', '', '********'],
    ['db/password', '\xff'.repeat(99), '********'],
    ['db', '{"host":"a","note":"password: x"}', undefined],
    ['db', '{"pass": "a\\"b", "port": 1}', '{"pass": "********", "port": 1}'],
    ['db', '[{"secrets":{"a":[1]},"token":7}]', '[{"secrets":"********","token":"********"}]'],
    ['web', '{"tls":{"ca":[],"key":"k"}}', '{"tls":{"ca":[],"key":"********"}}'],
    ['db', '{"token":["cut', '{"token":********'],
    ['env', '[{"name":"DB_PASS","value":"x"}]', '[{"name":"DB_PASS","value":"********"}]'],
    ['env', '{"Value":[1,{}], "Name":"token"}', '{"Value":"********", "Name":"token"}'],
    ['env', '[{"name":"DB_PASS"},{"name":"HOST","value":"x"}]', undefined],
    [
      'env',
      '- name: DB_PASS\n  value: x\n- value: y',
      '- name: DB_PASS\n  value: ********\n- value: y',
    ],
    ['bundle', `cert\n${pem}\nrest`, 'cert\n********\nrest'],
    ['bundle', pem.slice(0, 34), '********'],
    ['db/url', 'postgres://app:p@ss@db:5432/x', 'postgres://app:********@db:5432/x'],
    ['db/url', 'jdbc:mysql://db?password=x&ssl=1', 'jdbc:mysql://db?password=********&ssl=1'],
    ['db/dsn', 'Server=db;Password=x;Port=1', 'Server=db;Password=********;Port=1'],
    ['db/dsn', "host=db password='x y' port=1", 'host=db password=******** port=1'],
    ['env', '["DB_PASS=x\\"y","A=1"]', '["DB_PASS=********","A=1"]'],
    ['typed', '"A=\\u00e9\\nDB_PASS=\\"x\\"\\nB=2"', '"A=\\u00e9\\nDB_PASS=********\\nB=2"'],
    ['typed', '"{\\"token\\":\\"x\\"}"', '"{\\"token\\":********}"'],
    [
      'kafka',
      'Plain required username="a" password="x\\" y";',
      'Plain required username="a" password=********;',
    ],
    ['kafka', '{"jaas":"Plain password=\\"x y\\";"}', '{"jaas":"Plain password=********;"}'],
    ['redis', 'cache:6379,password=x', 'cache:6379,password=********'],
    ['sql', 'Server=db;Password="x;""y";Port=1', 'Server=db;Password=********;Port=1'],
    ['sql', 'Server=db;Password=x &y;Port=1', 'Server=db;Password=********;Port=1'],
    ['odbc', 'Driver={a};Pwd={x;}}y};Port=1', 'Driver={a};Pwd=********;Port=1'],
    ['spring', 'user=a password={noop}x', 'user=a password=********'],
    ['azure', 'AccountName=a;AccountKey=x==;B=1', 'AccountName=a;AccountKey=********;B=1'],
    ['mysql', 'app:x@y@tcp(db:3306)/shop', 'app:********@tcp(db:3306)/shop'],
    ['oracle', 'jdbc:oracle:thin:app/x@db:1521/a', 'jdbc:oracle:thin:app/********@db:1521/a'],
    ['env', '["DB_PASS=","A=1"]', undefined],
    ['repo', 'git+https://abc@git.test/a.git', 'git+https://********@git.test/a.git'],
    ['repo', 'https://abc:@git.test', 'https://********:@git.test'],
    ['repo', 'https://abc:x-oauth-basic@git.test', 'https://********:********@git.test'],
    ['repo', 'ssh://git@git.test postgres://app@db https://a.test?to=b@c.test', undefined],
    ['alerts', '{"to":"https://hooks.chat.test/T/x"}', '{"to":"https://hooks.chat.test/********"}'],
    ['alerts', 'https://a.test/api/webhooks/1/x', 'https://a.test/api/webhooks/********'],
    ['alerts', 'https://a.webhook.b.test/1@2/x', 'https://a.webhook.b.test/********'],
    ['alerts', 'https://api.telegram.org/bot1:x/y', 'https://api.telegram.org/bot1:********'],
    ['links', 'https://fishhooks.test/a https://a.test/webhooks', undefined],
    ['db/url', 'http://db:80/@x', undefined],
    ['header', `Bearer \${API_TOKEN:-x y} z`, `Bearer \${API_TOKEN:-********} z`],
    ['header', `\${API_TOKEN} \${API_TOKEN:-} \${HOST:-db}`, undefined],
    ['file', 'A=1\r\nexport DB_PASS=x y\r\nB=2', 'A=1\r\nexport DB_PASS=********\r\nB=2'],
    ['file', 'db:\n  token: |\n    x\n  port: 1\n', 'db:\n  token: ********\n  port: 1\n'],
  ])('masks %s = %j', (key, value, masked) => {
    expect(maskSecrets(key, value)).toBe(masked)
  })

  it('marks only the secrets that changed in a diff', () => {
    const [before, after] = ['{"pass":1,"token":2}', '{"pass":1,"token":3}']
    expect(maskDiff('db', { before, after })).toEqual({
      before: '{"pass":"********","token":"********"}',
      after: '{"pass":"********","token":"******** (changed)"}',
    })
  })
})
