import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { metastoreVersion } from '../../../../src/base/version.js'
import { runCommand } from '../../../../src/cli/command.js'
import { problemKinds } from '../../../../src/domain/problems/kinds.js'
import { daysFromNow, selfSigned, writeIdentity } from '../../../support/certificates.js'
import { serveMember } from '../../../support/served-member.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

async function status(url: string, ...flags: string[]) {
  const printed = { stdout: '', stderr: '' }
  const code = await runCommand({
    argv: ['node', 'metastore', 'status', '--endpoints', url, ...flags],
    env: {},
    on: () => {},
    stdout: { write: (text: string) => (printed.stdout += text) },
    stderr: { write: (text: string) => (printed.stderr += text) },
  } as never)
  return { code, ...printed }
}

/** The problems that `/metrics` reports as present. */
async function scraped(url: string) {
  const text = await (await fetch(`${url}/metrics`)).text()
  const series = [...text.matchAll(/^metastore_problem\{problem="(.*?)",severity="\w+"\} (\d)$/gm)]
  expect(series.map(([, id]) => id)).toEqual(Object.keys(problemKinds))
  return series.flatMap(([, id, value]) => (value === '1' ? id : []))
}

test('a default member has no problem', async () => {
  await using served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0')
  const { code, stdout, stderr } = await status(served.url, '--check')
  expect([code, stderr, await scraped(served.url)]).toEqual([0, '', []])
  expect(stdout).toMatch(new RegExp(`VERSION.*\n.* ${metastoreVersion} +-\n\nno problems\n$`))
})

test('an expiring certificate fails only --check, until it is renewed', async () => {
  await using folder = await temporaryFolder('status')
  const install = async (days: number) =>
    writeIdentity(folder.path, 'a', await selfSigned({ notAfter: daysFromNow(days) }))
  const { cert, key } = await install(0.2)
  const urls = ['--listen-client-urls', 'http://127.0.0.1:0,https://127.0.0.1:0']
  await using served = await serveMember(...urls, '--cert-file', cert, '--key-file', key)
  const { url } = served
  const report = /\(certificate-expiring\)\n.*expires in 4 h \d+ min\n.*metastore cert renew/
  const said = expect.stringMatching(report)
  expect(await status(url)).toMatchObject({ code: 0, stderr: said })
  expect(await status(url, '--check')).toMatchObject({ code: 1, stdout: said, stderr: '' })
  const json = await status(url, '--check', '--json')
  expect([json.code, JSON.parse(json.stdout)]).toMatchObject([
    1,
    { healthy: true, problems: [], findings: [{ id: 'certificate-expiring' }] },
  ])
  expect(await scraped(url)).toEqual(['certificate-expiring'])

  writeFileSync(cert, 'half a file')
  expect(await scraped(url)).toEqual(['certificate-expiring', 'certificate-unusable'])

  await install(1)
  expect([(await status(url, '--check')).code, await scraped(url)]).toEqual([0, []])
  expect((await status(url)).stderr).toMatch(/^metastore: note: .* expires in 23 h \d+ min\n$/)
})
