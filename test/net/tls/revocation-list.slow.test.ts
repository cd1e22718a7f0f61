import { truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { Credentials } from '../../../src/net/tls/credentials.js'
import {
  maxRevocationListBytes,
  maxRevokedCertificates,
  readRevocationList,
} from '../../../src/net/tls/revocation-list.js'
import { defaultProtocol, revocationPem, selfSigned } from '../../support/certificates.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** A DER element, as hex. */
function element(tag: string, content = ''): string {
  const length = content.length / 2
  const digits = length.toString(16)
  return tag + (length < 0x80 ? digits.padStart(2, '0') : `84${digits.padStart(8, '0')}`) + content
}

const time = element('17', Buffer.from('260101000000Z').toString('hex'))
const entry = (serialNumber: string) => element('30', element('02', serialNumber) + time)

function listOf(entries: string, nextUpdate = time): Buffer {
  const content = `02010130003000${time}${nextUpdate}${entries && element('30', entries)}`
  return Buffer.from(element('30', `${element('30', content)}3000030100`), 'hex')
}

test('reads 100,000 entries that share their low 64 bits, as DER and PEM', () => {
  const serialNumber = (index: number) => `${(0x100000 + index).toString(16)}${'ab'.repeat(8)}`
  const list = listOf(Array.from({ length: 100_000 }, (_, i) => entry(serialNumber(i))).join(''))
  for (const file of [list, Buffer.from(revocationPem(list))]) {
    const revoked = readRevocationList(file)
    const found = [0, 99_999, 100_000].map((i) =>
      revoked.has(BigInt(`0x${serialNumber(i)}`).toString(16)),
    )
    expect([revoked.size, found]).toEqual([100_000, [true, true, false]])
  }
})

const [first, second] = [listOf(entry('01')), listOf(entry('0080'))]
const bothAsPem = revocationPem(first) + revocationPem(second)

test.each([
  ['concatenated DER', Buffer.concat([first, second, Buffer.from('\n')])],
  ['PEM with a BOM and CRLF', Buffer.from(`\ufeff${bothAsPem.replaceAll('\n', '\r\n')}`)],
  ['a list without nextUpdate', listOf(entry('01') + entry('0080'), '')],
])('reads %s', (_, file) => {
  const revoked = readRevocationList(file)
  expect([1n, 128n, -128n, 2n].map((each) => revoked.has(each.toString(16)))).toEqual([
    true,
    true,
    false,
    false,
  ])
})

test('reads an empty list', () => {
  expect(readRevocationList(listOf('')).size).toBe(0)
})

test('rejects truncated lists and other files', async () => {
  const files = [
    Buffer.from(bothAsPem.slice(0, -30)),
    Buffer.from((await selfSigned()).cert.replaceAll('CERTIFICATE', 'X509 CRL')),
    listOf(entry('')),
    ...Array.from(first, (_, length) => first.subarray(0, length)),
  ]
  for (const file of files) expect(() => readRevocationList(file)).toThrow()
})

test('a file is parsed once per change, and one over a limit is rejected', async () => {
  await using folder = await temporaryFolder('revocation-list')
  const path = join(folder.path, 'crl')
  const open = () =>
    Credentials.open({ revocationList: { setting: 'crl', path } }, defaultProtocol, silentLogger)
  writeFileSync(path, first)
  const credentials = await open()
  const loaded = credentials.current
  expect(credentials.current).toBe(loaded)
  truncateSync(path, maxRevocationListBytes + 1)
  await expect(open()).rejects.toThrow(`crl ${path}: is larger than 32 MiB`)
  expect(credentials.current).toEqual({ ...loaded, isStale: true })
  writeFileSync(path, listOf(entry('01').repeat(maxRevokedCertificates + 1)))
  await expect(open()).rejects.toThrow(`crl ${path}: has more than 500000 entries`)
})
