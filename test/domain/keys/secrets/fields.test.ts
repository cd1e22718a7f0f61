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
])('masks the secret in %j', (shape) => {
  expect(maskSecrets('a', shape.replaceAll('§', 'tulip41'))).toBe(shape.replaceAll('§', '********'))
})

it.each(['# Set the password: see the manual\nport = 1', '# password:\n# port: 1', '[[1]\n,[2]]'])(
  'leaves %j readable',
  (value) => {
    expect(maskSecrets('a', value)).toBeUndefined()
  },
)
