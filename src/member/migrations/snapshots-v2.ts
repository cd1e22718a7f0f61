import { join } from 'node:path'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import {
  SnapshotReader,
  SnapshotStore,
  snapshotNamePattern,
} from '../../consensus/driver/snapshots/snapshot-store.js'
import type { Row } from '../../store/engine/index.js'
import type { MigrationContext, StagedFile } from './context.js'
import { isRowFormat2, metaRow, RowConverter } from './rows-v2.js'

/**
 * Converts snapshots in row format 2, newest first. The file format itself is unchanged. A corrupt
 * snapshot is left in place and is still skipped at startup.
 * @throws MetastoreError `data-corrupt` if all snapshots are corrupt
 */
export async function stageSnapshots(
  folder: string,
  context: MigrationContext,
): Promise<StagedFile[]> {
  const names = (await context.fileSystem.list(folder)).filter((name) =>
    snapshotNamePattern.test(name),
  )
  const files: StagedFile[] = []
  const damaged: Error[] = []
  for (const name of names.toReversed()) {
    const target = join(folder, name)
    // Use one folder per snapshot, because a snapshot store keeps only its newest files.
    const stagingFolder = join(context.stagingFolder, name)
    try {
      if (!isRowFormat2(await readMeta(target, context))) continue
    } catch (error) {
      if (!hasCode(error, 'data-corrupt')) throw error
      context.logger.warn('skipping a damaged snapshot', { file: target, error })
      damaged.push(error)
      continue
    }
    await convertSnapshot(target, { ...context, stagingFolder })
    files.push({ staged: join(stagingFolder, name), target })
  }
  if (damaged.length > 0 && damaged.length === names.length) throw damaged[0]
  return files
}

/** Reads the whole file, which also verifies its checksums. */
async function readMeta(path: string, context: MigrationContext): Promise<Buffer | undefined> {
  await using reader = await SnapshotReader.open(context.fileSystem, path)
  let meta: Buffer | undefined
  for await (const chunk of reader.source.chunks) {
    context.advance(0)
    meta ??= decodeRows(chunk).find(({ key }) => key === metaRow)?.value
  }
  return meta
}

async function convertSnapshot(path: string, context: MigrationContext): Promise<void> {
  const { fileSystem, stagingFolder: directory } = context
  await using reader = await SnapshotReader.open(fileSystem, path)
  const { groupId, memberId, fromPeer, ...metadata } = reader.header
  const store = await SnapshotStore.open({ fileSystem, directory, groupId, memberId })
  const chunks = convertChunks(reader.source.chunks, context)
  // Preserve the `fromPeer` flag so that the next start can complete an interrupted install.
  if (fromPeer) await (await store.stage(metadata, chunks)).publish()
  else await store.save({ ...metadata, chunks, close: () => {} }, metadata)
}

async function* convertChunks(
  chunks: AsyncIterable<Buffer>,
  { advance }: MigrationContext,
): AsyncGenerator<Buffer> {
  const converter = new RowConverter()
  for await (const chunk of chunks) {
    advance(chunk.length)
    const rows = converter.convert(decodeRows(chunk))
    if (rows.length > 0) yield encodeRows(rows)
  }
  converter.verify()
  const { addedRows } = converter
  if (addedRows.length > 0) yield encodeRows(addedRows)
}

/** A chunk holds whole rows: key length (4), key, value length (4), value. */
function decodeRows(chunk: Buffer): Row[] {
  const rows: Row[] = []
  for (let at = 0; at < chunk.length;) {
    const keyEnd = endOfField(chunk, at)
    const end = endOfField(chunk, keyEnd)
    rows.push({
      key: chunk.toString('latin1', at + 4, keyEnd),
      value: chunk.subarray(keyEnd + 4, end),
    })
    at = end
  }
  return rows
}

function endOfField(chunk: Buffer, at: number): number {
  const end = at + 4 <= chunk.length ? at + 4 + chunk.readUInt32LE(at) : Number.POSITIVE_INFINITY
  if (end <= chunk.length) return end
  throw new MetastoreError('data-corrupt', 'a snapshot chunk ends in the middle of a row')
}

function encodeRows(rows: readonly Row[]): Buffer {
  const length = rows.reduce((sum, { key, value }) => sum + 8 + key.length + value.length, 0)
  const chunk = Buffer.allocUnsafe(length)
  let at = 0
  for (const { key, value } of rows) {
    at = chunk.writeUInt32LE(key.length, at)
    at += chunk.write(key, at, 'latin1')
    at = chunk.writeUInt32LE(value.length, at)
    at += value.copy(chunk, at)
  }
  return chunk
}
