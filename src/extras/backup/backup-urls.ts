// `backup-urls.json`: where a member archives, and where it did before.

import { join } from 'node:path'
import * as v from 'valibot'
import { type FileSystem, readWholeFile, replaceFile } from '../../base/disk/file-system.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { currentFormat } from '../../base/formats.js'

const fileName = 'backup-urls.json'
const formatVersion = currentFormat('backupUrls')
const maxEarlierUrls = 4
/** An old target that stays unreachable for this long is gone. */
const rememberMs = 30 * 24 * 3_600_000

const schema = v.object({
  formatVersion: v.literal(formatVersion),
  /** What a copy of the data directory does not share with its original. */
  holder: v.object({ dataDirectory: v.string(), hosts: v.array(v.string()), forkId: v.string() }),
  url: v.string(),
  /** When the member began to use `url`. */
  sinceMs: v.number(),
  /** Newest first. `markedIndex` is where the archive ended when it was marked with `url`. */
  earlier: v.array(v.object({ url: v.string(), markedIndex: v.optional(v.number()) })),
})

export type BackupUrls = v.InferOutput<typeof schema>
export type EarlierUrl = BackupUrls['earlier'][number]

/** Returns the record of a member that now archives to `url`. A copy inherits none of its original's URLs. */
export function nextUrls(
  last: BackupUrls | undefined,
  { holder, url }: Pick<BackupUrls, 'holder' | 'url'>,
  dateMs: number,
): BackupUrls {
  const fresh = { formatVersion, holder, url, sinceMs: dateMs, earlier: [] }
  if (last === undefined || JSON.stringify(last.holder) !== JSON.stringify(holder)) return fresh
  if (last.url === url) {
    const hasExpired = last.earlier.length > 0 && dateMs - last.sinceMs > rememberMs
    return hasExpired ? { ...last, earlier: [] } : last
  }
  const earlier = [last, ...last.earlier].flatMap((each) =>
    each.url === url ? [] : { url: each.url },
  )
  return { ...fresh, earlier: earlier.slice(0, maxEarlierUrls) }
}

/** A damaged file, or one of a later release, counts as none. It must not keep a member from running. */
export async function readUrls(
  files: FileSystem,
  directory: string,
): Promise<BackupUrls | undefined> {
  const path = join(directory, fileName)
  if (!(await files.exists(path))) return undefined
  const parsed = v.safeParse(schema, parseJson((await readWholeFile(files, path)).toString()))
  return parsed.success ? parsed.output : undefined
}

export function writeUrls(files: FileSystem, directory: string, urls: BackupUrls): Promise<void> {
  const text = `${JSON.stringify(urls, undefined, 2)}\n`
  return replaceFile(files, join(directory, fileName), Buffer.from(text))
}
