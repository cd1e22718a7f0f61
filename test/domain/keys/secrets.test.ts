import { describe, expect, it } from 'vitest'
import { looksSecret, maskDiff, maskSecrets } from '../../../src/domain/keys/secrets.js'

const words = (text: string) => text.trim().split(/\s+/)

describe('looksSecret', () => {
  it('recognizes passwords, tokens and private keys in any naming style', () => {
    const names = words(`
      db/password DB_PASS apiKey APIKey apikey client-secret tls.key tls/key secrets/x credentials
      privateKey PGPASSWORD password2 MYSQL_PWD GITHUB_TOKEN authtoken tokens/alice api_keys/0
      AWS_SECRET_ACCESS_KEY STRIPE_KEY server-key.pem ssh/id_rsa DBPassword headers/Authorization
      APP_KEYS app/keys SLACK_WEBHOOK alerts/webhookUrl webhook/url secrets/token_ttl`)
    expect(names.filter((name) => !looksSecret(name))).toEqual([])
  })

  it('compares words, not substrings', () => {
    const names = words(`
      tokenizer max_tokens maxTokens tokens_per_minute passthrough bypass compass cache/key_prefix
      public_key ssh/publicKey id_rsa.pub secretary monkey keyboard key keys/a app/key1 sort_key
      author db/host max_keys public_keys webhook/timeout WEBHOOK_RETRIES
      token_ttl accessTokenExpiresIn PASSWORD_MIN_LENGTH AUTH_ENABLED`)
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
    ['header', `\${A:-\${API_TOKEN-x{y}z}} z`, `\${A:-\${API_TOKEN-********}} z`],
    ['header', `\${API_TOKEN} \${API_TOKEN:-} \${HOST:-db}`, undefined],
    ['file', 'A=1\r\nexport DB_PASS=x y\r\nB=2', 'A=1\r\nexport DB_PASS=********\r\nB=2'],
    ['file', 'db:\n  token: |\n    x\n  port: 1\n', 'db:\n  token: ********\n  port: 1\n'],
  ])('masks %s = %j', (key, value, masked) => {
    expect(maskSecrets(key, value)).toBe(masked)
  })

  // Each § stands for the secret, and for its mask.
  it.each([
    'postgres://app:§@db/app',
    'https://app:§@host/team/@ada',
    'serve --user app --password § --port 1',
    'serve \\\n  --api-key \\\n  § \\\n  --port 1',
    '{"command":"serve --password §","port":1}',
    '["serve", "--token", "§", "--port", "1"]',
    'args: [--password, §, --port]',
    'args:\n  - --password\n  - §\n  - --port',
    'REDIS_AUTH=§\nHASH_SALT=§\nAUTH_ENABLED=true',
    '{"auths":{"a.test":{"auth":"§"}}}',
    'db: {password: §, port: 1}',
    'db = { user = "it\'s", password = §, port = 1 }',
    "{'db': {'password': §}}",
    'env: [{name: DB_PASS, value: §}, {name: A, value: b}]',
    'CONFIG=\'{"password":"§"}\'',
    'tls:\n  key: §\n  ca: a',
    '[secrets]\nstripe = §\n[db]\nport = 1',
    '- password: §\n  port: 1',
    JSON.stringify({ a: JSON.stringify({ b: '{"password":§}', port: 1 }) }),
    JSON.stringify({ file: 'a: 1\npassword: §\nb: 2' }),
    `config: ${JSON.stringify('{"password":§}')}\nport: 1`,
    '<db><password>§</password><port>1</port></db>',
    '<add key="DbPassword" value="§"/><add key="Host" value="a"/>',
    '<name>db.password</name>\n<value>§</value>',
    '<db>Password=§;Server=a</db>',
    'curl -H "Authorization: §" -H "X-Api-Key: §" -u app:§ a.test',
    'Bearer §',
    'db.password §',
    'mysql -u app -p§ shop',
    'port 6379\nrequirepass §',
  ])('masks the secret in %j', (shape) => {
    expect(maskSecrets('a', shape.replaceAll('§', 'tulip/41+x'))).toBe(
      shape.replaceAll('§', '********'),
    )
  })

  it.each([
    'token = """\na"\nb"""',
    "token = '''\na\n'''",
    'token = "a\nb"',
    'token = a\\\nb',
    'token = [\n"a",\n]',
    'tokens:\n- a\n \n- b',
  ])('masks all lines of %j', (setting) => {
    expect(maskSecrets('a', `${setting}\nport = 1`)).toMatch(/^\w+(?: = |:)\*{8}\nport = 1$/)
  })

  it.each([
    ['REDIS_AUTH', 'tulip41', '********'],
    ['db', 'postgres://app:12/a@b@db/app', 'postgres://app:********@db/app'],
    ['session', 'eyJhIjoxfQ.eyJiIjoyfQ.c2ln', '********'],
    ['api', 'https://app:/ab@host', 'https://app:********@host'],
    ['USE_AUTH', 'true', undefined],
    ['services/auth', 'http://auth:8080', undefined],
    ['app/auth', '{"enabled":true}', undefined],
    ['app/auth', 'enabled: true\nmode: a', undefined],
  ])('judges %s = %j by its value', (key, value, masked) => {
    expect(maskSecrets(key, value)).toBe(masked)
  })

  it.each([
    'auth:\n  enabled: true\nauthor: ada\ntoken_ttl: 60\nsmtp_auth: login',
    '{"auth": {"mode": "oidc"}, "db": {"auth": false}}',
    'https://shop.test:8443/team/@ada http://[::1]:80/a@b postgres://db:5432/a?user=b@c',
    'login --password-stdin a --password --port 1 --token-file /a --no-password db --auth none',
    'usage: login <user> <password>',
    'docker run mysql -p3306:3306 file://C:/a/@b',
    'Use Bearer authentication',
    'tolerations:\n  - key: disk\n    value: ssd',
  ])('leaves %j readable', (value) => {
    expect(maskSecrets('a', value)).toBeUndefined()
  })

  // Quadratic work on any of these takes longer than the test's timeout.
  it.each([
    '<password>',
    '://a:',
    '--token,',
    '{token:',
    'token=[\n',
    ' \n',
    'eyJ',
    '"\\',
    '://a:1/',
    '--token -a ',
    '\n# machine a',
    'machine a login ',
    '\nvalue: [\nname: token',
  ])('scans many repeats of %j', (unit) => {
    expect(maskSecrets('a', `token=x\nb ${unit.repeat(300_000 / unit.length)}`)).toMatch(
      /^token=\*{8}\nb/,
    )
  })

  it('marks only the secrets that changed in a diff', () => {
    const [before, after] = ['{"pass":1,"token":2}', '{"pass":1,"token":3}']
    expect(maskDiff('db', { before, after })).toEqual({
      before: '{"pass":"********","token":"********"}',
      after: '{"pass":"********","token":"******** (changed)"}',
    })
  })
})
