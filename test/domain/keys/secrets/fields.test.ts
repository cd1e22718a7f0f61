import { expect, it } from 'vitest'
import { markBytes } from '../../../../src/base/encoding/text-decoding.js'
import { maskSecrets } from '../../../../src/domain/keys/secrets.js'

// Each § stands for the secret, and for its mask.
it.each([
  '[[servers]]\npassword = §\nport = 1',
  '["db.test"] # main\r\npassword = §',
  '[10.0.0.1]\n\npassword=§',
  '{{ header }}\npassword: §',
  '{% if db %}\npassword: §\n{% endif %}',
  '\ufeffDB_PASSWORD=§\nPORT=1',
  `${markBytes}DB_PASSWORD=§\nPORT=1`,
  '#DB_PASSWORD=§\nPORT=1',
  'db:\n# password: §\n  port: 1',
  'tls:\n# see: the manual\n  key: §',
  '; password = §\n// token: §',
  '"db"."password" = §',
  'app.tokens[0]=§',
  'env:\n  - value: §\n    name: DB_PASS\n  - value: db\n    name: HOST',
  '- value: §\r\n  type: text\r\n\r\n  name: DB_PASS\r\n- name: HOST\r\n  value: db',
  '- name: DB_PASS\n  type: text\n  value: §',
  '-\n  value: §\n  name: DB_PASS\n-\n  value: db\n  name: HOST',
  '[[env]]\nvalue = §\nname = "DB_PASS"',
])('masks the secret in %j', (shape) => {
  expect(maskSecrets('a', shape.replaceAll('§', 'tulip41'))).toBe(shape.replaceAll('§', '********'))
})

it.each(['# Set the password: see the manual\nport = 1', '# password:\n# port: 1', '[[1]\n,[2]]'])(
  'leaves %j readable',
  (value) => {
    expect(maskSecrets('a', value)).toBeUndefined()
  },
)

it('masks all lines of a value before its name', () => {
  expect(maskSecrets('a', '- value: |\n    name: a\n    b\n  name: DB_PASS')).toBe(
    '- value: ********\n  name: DB_PASS',
  )
})

it.each([
  '- value: db\n- name: DB_PASS',
  '- name: DB_PASS\n- value: db\n  name: HOST',
  'a:\n  value: db\nb:\n  name: DB_PASS',
  '[a]\nvalue = 1\n[b]\nname = "DB_PASS"',
])('does not pair the fields of different entries in %j', (value) => {
  expect(maskSecrets('a', value)).toBeUndefined()
})

it('masks text whole beyond four levels of JSON strings', () => {
  const nested = (levels: number): string =>
    levels === 0 ? 'port = 1\nhost = a' : JSON.stringify({ a: nested(levels - 1) })
  expect(maskSecrets('a', nested(4))).toBeUndefined()
  expect(maskSecrets('a', nested(5))).toContain('********')
})
