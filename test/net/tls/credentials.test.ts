import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { Credentials } from '../../../src/net/tls/index.js'
import { authoritiesIn } from '../../../src/net/tls/issuer-search.js'
import { defaultProtocol, selfSigned } from '../../support/certificates.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const [own, other] = [await selfSigned(), await selfSigned()]

async function load(encode: (pem: string) => Buffer) {
  await using folder = await temporaryFolder('credentials')
  const file = (setting: string, ...pems: string[]) => {
    const path = join(folder.path, setting)
    writeFileSync(path, Buffer.concat(pems.map(encode)))
    return { setting, path }
  }
  const files = {
    certificate: file('cert', own.cert),
    key: file('key', own.key),
    authorities: file('ca', other.cert, own.cert),
  }
  return (await Credentials.open(files, defaultProtocol, silentLogger)).current
}

test.each([
  ['UTF-8 with a byte order mark', (pem: string) => Buffer.from(`\ufeff${pem}\n`)],
  ['UTF-16 with a byte order mark', (pem: string) => Buffer.from(`\ufeff${pem}\n`, 'utf16le')],
  ['Latin-1 around the blocks', (pem: string) => Buffer.from(`name: café\n${pem}\n`, 'latin1')],
])('loads and concatenates PEM files in %s', async (_, encode) => {
  expect(authoritiesIn((await load(encode)).context.ca)).toHaveLength(2)
})

test('names the encoding of a PEM file that cannot be decoded', async () => {
  await expect(load((pem) => Buffer.from(pem, 'utf16le'))).rejects.toThrow('UTF-16')
})
