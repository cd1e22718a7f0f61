import { expect, test } from 'vitest'
import { launchBrowser, serveKeys, visit } from './browser.js'

test('search ignores case unless asked, and keeps that choice for the next term', async () => {
  await using browser = await launchBrowser()
  await using served = await serveKeys({ MaxConnections: '5', mode: 'MAX', maximum: '1' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Search', exact: true }).click()
  await page.getByRole('searchbox').fill('max')
  await page.getByText('3 found.').waitFor()
  await page.getByLabel('Match case').check()
  await page.getByText('1 found.').waitFor()
  await page.getByRole('searchbox').fill('connections')
  await page.getByText('No keys or values match').waitFor()
  expect(await page.getByLabel('Match case').isChecked()).toBe(true)
})
