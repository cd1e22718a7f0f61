import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { declaredItems } from './surface/declarations.js'
import { protoItems } from './surface/protos.js'
import { commandItems, httpItems } from './surface/running.js'

const folder = join(import.meta.dirname, 'surfaces')

/**
 * Returns the sorted public surface of a built checkout. `expected` lists items from other releases
 * to look for as well.
 */
export async function surfaceOf(
  builtCheckout: string,
  expected: readonly string[] = [],
): Promise<string[]> {
  const checkout = resolve(builtCheckout)
  const running = await Promise.all([commandItems(checkout), httpItems(checkout, expected)])
  const items = [...declaredItems(checkout, expected), ...protoItems(checkout), ...running.flat()]
  return [...new Set(items)].sort()
}

/** Writes `surfaces/RELEASE.txt`, one item per line. */
export async function recordSurface(release: string, builtCheckout: string): Promise<void> {
  const items = await surfaceOf(builtCheckout)
  writeFileSync(join(folder, `${release}.txt`), `${items.join('\n')}\n`)
}

/** Returns the items of every recorded release, by its name. */
export function recordedSurfaces(): Map<string, string[]> {
  return new Map(
    readdirSync(folder).map((file) => [
      basename(file, '.txt'),
      readFileSync(join(folder, file), 'utf8').trimEnd().split('\n'),
    ]),
  )
}
