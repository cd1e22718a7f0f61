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
  ['$${PORT} $${GONE} $${ $$${PORT}', '${PORT} ${GONE} ${ $5432'],
  ['$$$${PORT} $$${ $$', '$${PORT} $${ $$'],
  ['${PORT-a}|${EMPTY-a}|${GONE-a:-b}', '5432||a:-b'],
  ['${PORT:+a}|${EMPTY:+a}|${EMPTY+a}|${GONE+a}', 'a||a|'],
  ['${PORT:?a}|${PORT?}|${EMPTY?a}', '5432|5432|'],
  ['${GONE:-<${EMPTY:-${PORT}}>} ${PORT:+:${CHAINED}}', '<5432> :5432'],
  ['${PORT:-${GONE}} ${GONE:+${GONE:?}}', '5432 '],
  ['${PORT:-{"a":{}}} ${GONE:-/{{id}}/{}} {${GONE:-3}}', '5432 /{{id}}/{} {3}'],
  ['${GONE:-$${A}} ${PORT:-$${A}}', '${A} 5432'],
  ['${GONE:-a{b} ${PORT:-{} ${PORT}', 'a{b 5432 5432'],
  ['${GONE:-a\nb}', 'a\nb'],
  ['${VALUE:-1}0', '10'],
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
  '$ $$ $PORT $(PORT) ${} ${1} ${ PORT } ${db/host} ${db.host} ${PORT:1} ${PORT',
  'x${a-b${c#d${e?f',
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
  ['${GONE:-null}', 'null'],
  ['${GONE:-"a"}', '"a"'],
  ['${GONE:-${CHAINED}}', 5432],
  ['${GONE:-${DIGITS}}', '123'],
  ['${GONE:-[${PORT}]}', '[5432]'],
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

test('a key can also be named as it is written', () => {
  const values = { value: '${site} ${SITE} ${own} ${id} ${ID}', site: 'a', own: '${own:-b}' }
  expect(expand({ '': { ...values, id: '1', ID: '2' } }).value).toBe('a a b 1 2')
  expect(expand({ 'a/': { x: '${site}', site: 'a' }, 'b/': { SITE: 'b' } }).x).toBe('b')
})

test('where a name can have a "-", only one that cannot be in the name is an operator', () => {
  const keeping = (value) => expand({ '': { value, 'a-b': '1' } }, { names: 'keep' }).value
  expect(keeping('${a-b:+x} ${a-b?} ${a-x-y/z}')).toBe('x 1 x-y/z')
  expect(() => keeping('${a-c}')).toThrow('${a-c} is not')
})

test('the fields of a split value can refer to each other and to themselves', () => {
  const db = '{"host":"h","url":"${DB_HOST}:${DB_PORT}","port":"${DB_PORT:-8}0"}'
  const result = expand({ '': { db } }, { isTyped: true, names: 'spring' })
  expect(JSON.parse(result.db)).toEqual({ host: 'h', url: 'h:80', port: '80' })
})

test.each([
  ['${GONE}', '${GONE} is not the variable name of any key'],
  ['${PATH}', '${PATH} is not the variable name of any key'],
  ['${A_B}', '${A_B} is the variable name of several keys'],
  ['${a-b}', '${a} has a default after "-", but together they spell a key'],
  ['${BLOB:-x}', '${BLOB} refers to a value that is not UTF-8'],
  ['${SURROGATE}', '${SURROGATE} refers to a value that is not UTF-8'],
  ['${VALUE}', '${VALUE} refers to its own key'],
  ['${EMPTY:-${GONE}}', '${GONE} is not'],
  ['${GONE:?set it}', '${GONE} is required, but no key sets it: "set it"'],
  ['${GONE?}', '${GONE} is required, but no key sets it'],
  ['${NOTHING:?}', '${NOTHING} is required, but its value is empty'],
  ['${PORT:?set it', '${PORT} has no closing brace'],
  ['${GONE:-${PORT}', '${GONE} has no closing brace'],
  ['${GONE:=1}', '${GONE} has an operator that only shells know'],
  ['${PORT%2}', '${PORT} has an operator that only shells know'],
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

test.each([
  ['a reference in a message', { a: '${GONE:?not ${B}}', b: '${DB}', db: 'hunter2' }, 'not ${B}'],
  ['a password in a message', { a: '${GONE:?like pg://a:hunter2@b}' }, 'pg://a:********@b'],
  ['a password like a message', { a: '${PASS}', pass: 'x${y?hunter2}' }, '"pass": a reference'],
  ['such a password as JSON', { pass: '"x\\u0024{y?\\"hunter2}"' }, '"pass": a reference'],
  ['a secret that is required', { pass: '${A:-${KEY:?needed}}' }, '${KEY} is required'],
])('the error for %s quotes no secret', (_, values, reason) => {
  expect(() => expand({ '': values })).toThrow(reason)
  expect(() => expand({ '': values })).toThrow(/^(?!.*hunter)/)
})

test('a cycle is rejected, unless it lies in an unused default', () => {
  const values = { a: '${B:-x}', b: '${C:-${A}}', d: '${A}' }
  expect(() => expand({ '': values })).toThrow(
    /^cannot expand "\w": \$\{\w\} leads back to this key/,
  )
  expect(expand({ '': { ...values, c: '1' } }).d).toBe('1')
})

test('the texts from further down a chain count as inserted', () => {
  const entries = Object.entries({ a: '<${B}>', b: '${C}+${GONE:-other}', c: 'hunter2' })
  const options = { isTyped: true, maxInsertedMiB: 1 }
  const { inserted } = expandReferences([{ prefix: 'p/', entries }], options)
  expect(inserted.get('p/a')()).toEqual(['hunter2+other', 'hunter2', 'other'])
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

  test('a key can extend the value that it overrides', () => {
    const base = { all: '${X_Y}', 'x/y': '${X_Y:-1}', z: 'early' }
    const layers = { 'a/': base, 'b/': { 'x-y': '${X_Y}2${Z}' }, 'c/': { x_y: '${X_Y}4', z: '3' } }
    expect(expand(layers).all).toBe('1234')
    expect(() => expand({ 'a/': { x: '${GONE}' }, 'b/': { x: '${X}2' } })).toThrow('"a/x": ${GONE}')
  })

  test('only so many bad references can be overridden', () => {
    const list = (length) => ({ x: JSON.stringify(Array(length).fill('${GONE}')) })
    expect(expand({ 'a/': list(10_000), 'b/': { x: '1' } })).toEqual(list(10_000))
    expect(() => expand({ 'a/': list(10_001), 'b/': { x: '1' } })).toThrow('"a/x": ${GONE}')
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
  ['unclosed defaults', { value: '${A-'.repeat(count * 8) }],
  ['defaults with stray braces', { value: '${A:-{{}'.repeat(count * 2) }],
  ['unused nested defaults', { value: `${'${A:-'.repeat(count)}${'}'.repeat(count)}`, a: 'x' }],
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
  expect(() => expand({ '': { v0: 'x', ...Object.fromEntries(values) } })).toThrow('than 1 MiB')
  expect(expand({ '': { v0: '', ...Object.fromEntries(values) } }).v64).toBe('')
})

test.each([
  ['a chain', (links) => links],
  ['a chain from its end', (links) => links.reverse()],
  ['nesting', ({ length }) => [['v', `${'${A:-'.repeat(length)}x${'}'.repeat(length)}`]]],
])('%s can have 64 levels', (_, arrange) => {
  const withLevels = (length) => {
    const links = Array.from({ length }, (_, at) => [`v${at + 1}`, `\${V${at}}`])
    return expand({ '': { v0: 'x', ...Object.fromEntries(arrange(links)) } })
  }
  expect(new Set(Object.values(withLevels(64)))).toEqual(new Set(['x']))
  for (const levels of [65, 10_000]) expect(() => withLevels(levels)).toThrow('than 64 levels')
})

test.each([
  ['${OUTER}', '<(********)>'],
  [
    '${GONE:-${INNER}} ${DB:+set} ${API_TOKEN-t} ${API_TOKEN:-${USER}}',
    '(********) set ******** ********',
  ],
  ['${BLANK:-empty} ${COPY}', 'empty ********'],
  ['${SETTING}', '********'],
])('masked, %s becomes %s', (value, result) => {
  const settings = { value, outer: '<${INNER}>', inner: '(${DB})', user: 'app' }
  const late = { setting: '${FIELD}=hunter2', field: 'password' }
  const secrets = { db: 'hunter2', blank: '${GONE:-}', copy: '${USER}' }
  const layers = { 'p/': { ...settings, ...late }, 'secrets/': secrets }
  expect(expand(layers, { masksSecrets: true }).value).toBe(result)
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
