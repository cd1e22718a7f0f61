import type { ByteString } from '../../base/encoding/bytes.js'
import { metaRow, requiredVersionRow, snapshotMetadataRow } from './rows/rows.js'
import { decodeRows } from './snapshot.js'

/** The rows that determine which releases can read the state. */
export const versionRows: readonly ByteString[] = [metaRow, snapshotMetadataRow, requiredVersionRow]

export interface StoredVersions {
  readonly requiredVersion: string | undefined
  readonly rowFormat: number | undefined
  readonly snapshotMetadataFormat: number | undefined
}

export function storedVersions(rows: ReadonlyMap<ByteString, Buffer>): StoredVersions {
  const metadata = rows.get(snapshotMetadataRow)
  return {
    requiredVersion: rows.get(requiredVersionRow)?.toString(),
    rowFormat: rows.get(metaRow)?.[0],
    snapshotMetadataFormat: metadata && metadata.length >= 4 ? metadata.readUInt32LE(0) : undefined,
  }
}

/** The version rows sort after all keys and leases, so they are usually in the last chunk. */
export async function snapshotVersions(
  chunksFromEnd: AsyncIterable<Buffer>,
): Promise<StoredVersions> {
  const found = new Map<ByteString, Buffer>()
  for await (const chunk of chunksFromEnd) {
    const rows = decodeRows(chunk)
    for (const key of versionRows) {
      const value = rows.get(key)
      if (value !== undefined) found.set(key, value)
    }
    const [firstKey = ''] = rows.keys()
    if (firstKey <= metaRow) break
  }
  return storedVersions(found)
}
