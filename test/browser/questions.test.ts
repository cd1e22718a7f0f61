import type { Browser, Locator } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launchBrowser, serveKeys, visit } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

/** The characters of each element that are not clipped. */
function visibleTexts(elements: Locator): Promise<string[]> {
  return elements.evaluateAll((all) =>
    all.map((element) => {
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT)
      let visible = ''
      for (let node = walker.nextNode(); node; node = walker.nextNode()) {
        for (const [at, character] of [...(node.textContent ?? '')].entries()) {
          const range = new Range()
          range.setStart(node, at)
          range.setEnd(node, at + 1)
          const { right } = range.getBoundingClientRect()
          let isClipped = false
          for (let box = node.parentElement; box; box = box.parentElement) {
            isClipped ||= right > box.getBoundingClientRect().right + 1
          }
          if (!isClipped) visible += character
        }
      }
      return visible
    }),
  )
}

test('long names keep the part that differs, and search results show the match', async () => {
  const nameOf = (shard: string) =>
    `company/platform/services/production/europe-west/payments/${shard}/database/connection/settings/primary/pool`
  const value = `${'filler '.repeat(100)}<b>Production</b> password=hunter2`
  await using served = await serveKeys({ [nameOf('alpha')]: value, [nameOf('bravo')]: '' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('treeitem').click()
  await page.getByRole('link', { name: nameOf('bravo').slice(8) }).waitFor()
  expect(await visibleTexts(page.getByRole('table').getByRole('link'))).toEqual([
    expect.stringContaining('alpha'),
    expect.stringContaining('bravo'),
  ])

  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('searchbox').fill('production')
  await expect
    .poll(() => visibleTexts(page.getByRole('treeitem').locator('mark')))
    .toEqual(['production', 'Production', 'production'])
  const [first, second] = await visibleTexts(page.getByRole('treeitem'))
  expect([first, second]).toEqual([
    expect.stringContaining('alpha'),
    expect.stringContaining('bravo'),
  ])

  await page.getByRole('searchbox').fill('hunter2')
  const found = page.getByRole('treeitem').filter({ hasText: 'filler' })
  await page.getByText('1 found').waitFor()
  expect(await found.textContent()).not.toContain('hunter2')
})
