import { mkdtempDisposable, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import { launchBrowser, passTimeUntil, serveKeys, visitWithClock } from './browser.js'

test('the overview follows a backup that works, fails and recovers', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'metastore-backup-status-'))
  const directory = join(root.path, 'backups')
  const unmounted = join(root.path, 'unmounted')
  await using served = await serveKeys(
    {},
    `--data-dir=${join(root.path, 'data')}`,
    `--backup-directory=${directory}`,
    '--backup-segment-interval=100ms',
  )
  const write = async () =>
    (await served.member.store.put({ key: bytes('key'), value: bytes('1') })).header.revision
  await using browser = await launchBrowser()
  await using visitor = await visitWithClock(browser, served.url)
  const health = visitor.page.locator('.health')
  const untilBackedUp = async (revision: number) => {
    await passTimeUntil(health.getByText(`up to date · revision ${revision} · writer: default`))
    await passTimeUntil(health.getByRole('heading', { name: 'Healthy' }))
    expect(await health.innerText()).not.toContain('failing')
  }
  const archived = await write()
  await untilBackedUp(archived)
  await health.getByText('Backups are not encrypted').waitFor()

  await rename(directory, unmounted)
  await writeFile(directory, '')
  const pending = await write()
  await passTimeUntil(
    health.getByText(RegExp(`behind · revision ${archived} .*failing on default`)),
  )
  await passTimeUntil(health.getByRole('heading', { name: 'Needs attention' }))
  expect(await health.getByRole('alert').innerText()).toContain('Backups fail')

  await rm(directory)
  await rename(unmounted, directory)
  await untilBackedUp(pending)
})
