import { expect, it } from 'vitest'
import { maskSecrets } from '../../../../src/domain/keys/secrets.js'

// Each § stands for the secret, and for its mask.
it.each([
  ['machine h login u password §', 'x'],
  ['machine h login u password § machine i login v password § # old', '#x'],
  ['machine h\r\n  # the bot\r\n  login u\r\n  password §\r\n\r\ndefault login v password §', 'x'],
  ['machine h password § login u', '"x y"'],
  ['machine h password §\ndefault password § login u', 'x'],
  ['echo machine h login u password § > .netrc', 'x'],
  ['{"netrc":"machine h login u password §","port":1}', 'x'],
  [JSON.stringify({ netrc: 'machine h\nlogin u\npassword §\n' }), 'x'],
  ['serve --password §', '-x'],
  ['serve --password § --port 1', '-x'],
  ['serve --api-key § start', '-tulip41'],
  ['serve --password § start', '"-x"'],
  ['{"command":"serve --password §","port":1}', '-x'],
  ['["--token", "§", "--port"]', '-x'],
  ['args:\n  - --password\n  - §\n  - --port', '-4'],
  ['https://u:§@h', '12/x'],
  ['https://u:§@10.0.0.1:8080/a', '7/x/y=='],
  ['ftp://u:§@files.test', '1234/x'],
])('masks %j with the secret %j', (shape, secret) => {
  expect(maskSecrets('a', shape.replaceAll('§', secret))).toBe(shape.replaceAll('§', '********'))
})

it.each([
  'Change the default password now',
  'default password policy',
  'default login and password are in the manual',
  'Ask in the machine room password desk',
  'machine h login password',
  'mysql --password -h db',
  '["--password", "-h", "db"]',
  'login --password - --use-token -v --auth -v',
  'serve -token -verbose',
  'https://host:8080/@user',
  'https://host:81/@user',
  'https://host:81/team/@user',
  'http://api:8080/ada@example.com',
  'http://users:7001/v1/ada@example.com',
  'http://api:81/find?mail=ada@example.com',
  'http://localhost:81/ada@example.com',
  'https://shop.test:81/ada@example.com',
  'http://npm:4873/left-pad@1.3.0 http://npm:4873/left-pad@latest',
  'oci://registry:5443/app@sha256:ab http://cdn:81/logo@2x.png',
])('leaves %j readable', (value) => {
  expect(maskSecrets('a', value)).toBeUndefined()
})
