import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core'
import { expect } from 'vitest'
import { serveMember } from '../support/served-member.js'

/** Disables background traffic and maps `db.example` to loopback. */
const flags = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
  '--no-first-run',
  // The sandbox does not start as root, which is common in containers.
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
  '--host-resolver-rules=MAP db.example 127.0.0.1',
]

export function launchBrowser(): Promise<Browser> {
  const folders = (process.env.PATH ?? '').split(delimiter)
  const paths = folders.flatMap((folder) => [
    join(folder, 'chromium'),
    join(folder, 'google-chrome'),
  ])
  const executablePath = paths.find((path) => existsSync(path))
  if (executablePath === undefined) throw new Error('chromium not found on PATH')
  return chromium.launch({ executablePath, args: flags })
}

const awaitingDialog = new WeakSet<Page>()

/** Runs `action`, which must open one of the browser's own dialogs, and answers it. */
export async function answerDialog(
  page: Page,
  answer: 'accept' | 'dismiss',
  action: () => Promise<unknown>,
): Promise<void> {
  awaitingDialog.add(page)
  await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog[answer]()), action()])
  awaitingDialog.delete(page)
}

/** A browser session and its console errors. */
export interface Visitor extends AsyncDisposable {
  readonly page: Page
  readonly complaints: readonly string[]
}

export async function visit(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Visitor> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options })
  context.setDefaultTimeout(20_000)
  const page = await context.newPage()
  const complaints: string[] = []
  page.on('console', (message) => {
    // Failed requests are not web UI bugs.
    const isFailedRequest = message.text().startsWith('Failed to load resource')
    if (message.type() === 'error' && !isFailedRequest) complaints.push(message.text())
  })
  page.on('pageerror', (error) => complaints.push(error.message))
  page.on('dialog', (dialog) => {
    if (awaitingDialog.has(page)) return
    complaints.push(`unexpected dialog: ${dialog.message()}`)
    void dialog.dismiss()
  })
  await page.goto(url)
  return {
    page,
    complaints,
    async [Symbol.asyncDispose]() {
      await context.close()
      expect(complaints).toEqual([])
    },
  }
}

/** Opens a session whose clock {@link passTimeUntil} can advance. */
export async function visitWithClock(browser: Browser, url: string): Promise<Visitor> {
  const visitor = await visit(browser, 'about:blank')
  await visitor.page.clock.install()
  await visitor.page.goto(url)
  return visitor
}

/** Advances the page's clock to trigger polling until `shown` is visible. */
export async function passTimeUntil(shown: Locator): Promise<void> {
  const look = async () => {
    await shown.page().clock.runFor(2000)
    return shown.isVisible()
  }
  await expect.poll(look, { timeout: 20_000, message: String(shown) }).toBe(true)
}

export async function logIn(page: Page, name: string, password: string): Promise<void> {
  const form = page.locator('.log-in')
  await form.getByLabel('User').fill(name)
  await form.getByLabel('Password').fill(password)
  await form.getByRole('button', { name: 'Log in' }).click()
  await form.waitFor({ state: 'detached' })
}

/** Sends a request to the JSON API, and expects it to succeed. `path` is relative to `/v3/`. */
export async function post(url: string, path: string, request: object) {
  const response = await fetch(`${url}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(request),
  })
  const body = await response.text()
  expect(response.status, body).toBe(200)
  return JSON.parse(body)
}

/** Starts a member with the given keys. */
export async function serveKeys(
  keys: Readonly<Record<string, string>>,
  ...more: readonly string[]
): ReturnType<typeof serveMember> {
  const served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0', ...more)
  for (const [key, value] of Object.entries(keys)) {
    await served.member.store.put({ key: Buffer.from(key), value: Buffer.from(value) })
  }
  return served
}
