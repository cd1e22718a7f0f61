// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this syntax

import { describe, expect, test } from 'vitest'
import { decodeUtf8, fromText } from '../../../src/base/encoding/byte-string.js'
import { expandReferences } from '../../../src/transfer/keys/index.js'

/** Takes the values of each prefix, and returns those of the first. A buffer is binary data. */
function expand(prefixes, options = {}) {
  const layers = Object.entries(prefixes).map(([prefix, values]) => ({
    prefix,
    entries: Object.entries(values).map(([key, value]) => [
      fromText(key),
      Buffer.from(value).toString('latin1'),
    ]),
  }))
  const result = expandReferences(layers, { isTyped: false, maxInsertedMiB: 1, ...options })
  return Object.fromEntries(
    result.layers[0].entries.map(([key, value]) => [decodeUtf8(key), decodeUtf8(value) ?? value]),
  )
}

const others = {
  'db/host': 'dé',
  awkward: 'a"b\\c\n$&$',
  quoted: '"a\\"b"',
  digits: '"123"',
  port: '5432',
  empty: '',
  nothing: 'null',
  list: '["x",1.10]',
  escaped: 'a$${PORT}',
  chained: '${PORT}',
  blob: Buffer.from([0xff, 0x24, 0x7b, 0x41, 0x7d]),
  surrogate: '"\\ud800"',
  'a-b': '1',
  'a/b': '2',
  '1é': 'no name',
}
const expanded = (value, options?) => expand({ 'p/': { value, ...others } }, options).value

test.each([
  ['é://${DB_HOST}:${PORT}/${PORT}', 'é://dé:5432/5432'],
  ['\ufeffa=${PORT}\r\n', '\ufeffa=5432\r\n'],
  ['<${AWKWARD}>', '<a"b\\c\n$&$>'],
  ['${QUOTED} ${LIST}', '"a\\"b" ["x",1.10]'],
  ['${PORT:-1} ${GONE:-a:-$b} ${EMPTY:-2} [${EMPTY}${GONE:-}]', '5432 a:-$b 2 []'],
  ['$${PORT} $${GONE} $${ $$${PORT}', '${PORT} ${GONE} ${ $${PORT}'],
  ['${ESCAPED}', 'a${PORT}'],
  ['${GONE:-$}{PORT}', '${PORT}'],
  ['"${AWKWARD}"', JSON.stringify(others.awkward)],
  ['"\\u0024{PORT}"', '"5432"'],
  [
    '{ "${PORT}" : ["${QUOTED}", 1.10, "\\u00e9"] }',
    '{ "${PORT}" : ["\\"a\\\\\\"b\\"", 1.10, "\\u00e9"] }',
  ],
])('%s becomes %j', (value, result) => {
  expect(expanded(value)).toBe(result)
})

test.each([
  '$ $$ $PORT $(PORT) ${} ${1} ${ PORT } ${db/host} ${db.host} ${PORT:1} ${PORT-1} ${PORT',
  '${PORT:-1',
])('%s stays', (value) => {
  expect([expanded(value), expanded(value, { isTyped: true })]).toEqual([value, value])
})

test('binary values stay', () => {
  expect(expand({ '': others }).blob).toBe('\xff${A}')
})

test.each([
  ['"<${QUOTED}|${NOTHING}|${NOTHING:-x}>"', '<a"b||x>'],
  ['"${PORT}"', '5432'],
  ['${PORT}', 5432],
  ['${GONE:-80}', 80],
  ['${DIGITS}', '123'],
  ['${LIST}', ['x', 1.1]],
  ['${PORT}.${DIGITS}0', '5432.1230'],
  ['[${PORT}]', '[5432]'],
  ['["${AWKWARD}",{"a":"${LIST}"}]', [others.awkward, { a: others.list }]],
])('typed, %s becomes %j', (value, result) => {
  expect(JSON.parse(expanded(value, { isTyped: true }))).toEqual(result)
})

test.each([
  [undefined, '${DB_MAX_SIZE} ${HOSTS}', '1 ["a","b"]', '${db_max_size}'],
  ['keep', '${Db_max-size} ${hosts}', '1 ["a","b"]', '${DB_MAX_SIZE}'],
  ['spring', '${DB_MAXSIZE} ${HOSTS_1}', '1 b', '${HOSTS}'],
  ['dotnet', '${Db__max-size} ${HOSTS__1}', '1 b', '${Db_max-size}'],
])('the names of style %s', (names, value, result, unknown) => {
  const values = { 'Db/max-size': '1', hosts: '["a","b"]' }
  expect(expand({ '': { ...values, value } }, { names }).value).toBe(result)
  expect(() => expand({ '': { ...values, unknown } }, { names })).toThrow(`${unknown} is not`)
})

test.each([
  ['${GONE}', '${GONE} is not the variable name of any key'],
  ['${PATH}', '${PATH} is not the variable name of any key'],
  ['${A_B}', '${A_B} is the variable name of several keys'],
  ['${BLOB:-x}', '${BLOB} refers to a value that is not UTF-8'],
  ['${SURROGATE}', '${SURROGATE} refers to a value that is not UTF-8'],
  ['${CHAINED}', '${CHAINED} refers to itself or another value with references'],
  ['${VALUE:-1}', '${VALUE} refers to itself'],
  ['${PORT:-${EMPTY}}', '${PORT} has a reference in its default'],
])('%s is rejected', (value, reason) => {
  expect(() => expanded(value, { isTyped: true })).toThrow(`"p/value": ${reason}`)
})

test('a password that looks like a reference is blamed first, unquoted, and can be escaped', () => {
  const withPassword = (db) => expand({ 'p/': { url: '<${DB}>' }, 'secrets/': { db } })
  expect(() => withPassword('x${hunter}y')).toThrow(
    /^cannot expand "secrets\/db": a reference is not(?!.*hunter).*write "\$\$\{"/,
  )
  expect(withPassword('x$${hunter}y').url).toBe('<x${hunter}y>')
  expect(() => expand({ '': { password: '"${PASWORD}"' } })).toThrow('${PASWORD}')
  expect(() => expand({ '': { url: 'db://me:x${hunter}y@db' } })).toThrow('"url": a reference is')
  expect(() => expand({ '': { url: 'db://me:${PASWORD}@db' } })).toThrow('${PASWORD}')
})

describe('with several prefixes', () => {
  const typed = { isTyped: true }

  test('a name has the value of the last one', () => {
    const base = { url: '${A_B} ${DB_X}', 'a-b': '${GONE:-1}', 'db/x': '1' }
    expect(expand({ 'a/': base, 'b/': { 'a/b': '2', db: '{"x":3}' } }, typed).url).toBe('"2 3"')
  })

  test('a bad reference counts unless it is overridden', () => {
    const base = { db: '{"url":"${GONE}","size":1}' }
    expect(expand({ 'a/': base, 'b/': { 'db/url': 'x' } }, typed)).toEqual(base)
    expect(() => expand({ 'a/': base, 'b/': { 'db/size': '2' } }, typed)).toThrow('"a/db"')
    const merging = { db: '${OTHER}', other: '{"size":2}' }
    expect(() => expand({ 'a/': base, 'b/': merging }, typed)).toThrow('"a/db"')
  })

  test('the blame goes to the value in use, not to an overridden one with the same mistake', () => {
    const blamed = expect.objectContaining({ key: 'b/x' })
    expect(() => expand({ 'a/': { x: '${GONE}' }, 'b/': { x: '<${GONE}>' } })).toThrow(blamed)
  })

  test('a key cannot extend the value that it overrides', () => {
    expect(() => expand({ 'a/': { x: '1' }, 'b/': { x: '${X}2' } })).toThrow('"b/x": ${X} refers')
  })
})

test('growth is rejected before the text is built', () => {
  const big = 'é'.repeat(256 * 1024)
  expect(expand({ '': { big, a: '${BIG}', b: '${BIG}' } }).b).toBe(big)
  const tooMuch = '"b": references insert more than 1 MiB in total'
  expect(() => expand({ '': { big, one: '1', a: '${BIG}${BIG}', b: '${ONE}' } })).toThrow(tooMuch)
  expect(() => expand({ '': { big, b: '${BIG}'.repeat(10_000) } })).toThrow(tooMuch)
})

test('the space around a JSON value is not copied', () => {
  const padded = `"x"${' '.repeat(1024)}`
  expect(expand({ '': { padded, copy: '${PADDED}' } }, { isTyped: true }).copy).toBe('"x"')
})

// With quadratic cost, these would take billions of steps.
const count = 20_000
const numbered = (text) => Array.from({ length: count }, (_, at) => text(at))
test.each([
  ['unclosed references', { value: `${'${A'.repeat(count * 4)}${'$'.repeat(count * 4)}` }],
  ['references to one long value', { value: '${A}'.repeat(count), a: `""${' '.repeat(1e6)}` }],
  [
    'references to the elements of a list',
    { value: numbered((at) => `\${L_${at}}`).join(''), l: `[${numbered((at) => at)}]` },
  ],
])('%s take linear time', (_, values) => {
  const options = { isTyped: true, names: 'spring', masksSecrets: true }
  expect(expand({ '': values }, options).value.length).toBeGreaterThan(0)
})

test('values that double each other are rejected, not built', () => {
  const values = Array.from({ length: 64 }, (_, at) => [`v${at + 1}`, `\${V${at}}\${V${at}}`])
  expect(() => expand({ '': { v0: 'x', ...Object.fromEntries(values) } })).toThrow('${V1} refers')
})

test('masking hides what comes from a secret, and nothing else', () => {
  const settings = {
    value: '${USER} ${DB} ${URL} ${LOGIN_PASS} ${LOGIN_NAME} ${BOTH_A} ${API_TOKEN:-t} ${X:-x}',
    user: 'app',
    url: 'redis://a:hunter2@b',
    login: '{"name":"me","pass":"me"}',
    'both/a': '1',
  }
  const secrets = { db: 'hunter2', both: '{"a":"hunter2"}' }
  const options = { isTyped: true, names: 'spring', masksSecrets: true }
  expect(expand({ 'p/': settings, 'secrets/': secrets }, options).value).toBe(
    '"app ******** ******** ******** me ******** ******** x"',
  )
})
