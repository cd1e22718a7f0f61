import { type KeyValueState, readDiff } from '../../../../src/store/mvcc/index.js'
import { Command, DiffRequest, type KeyDiff, RollbackRequest } from '../../../../src/wire/index.js'
import { bytes } from '../../../support/requests.js'

export type Range = readonly [key: string, rangeEnd: string]

export const everything: Range = ['\0', '\0']

export function rollback(range: Range, targetRevision: number, ifUnchangedSince = 0): Command {
  const [key, rangeEnd] = range.map(bytes)
  const request = RollbackRequest.create({ key, rangeEnd, targetRevision, ifUnchangedSince })
  return Command.create({ rollback: request })
}

/** Reads all pages of a diff. */
export async function diffPages(
  state: KeyValueState,
  range: Range,
  init: Partial<DiffRequest>,
): Promise<(readonly KeyDiff[])[]> {
  const [key, rangeEnd] = range.map(bytes)
  const pages: (readonly KeyDiff[])[] = []
  let after = Buffer.alloc(0)
  do {
    const request = DiffRequest.create({ ...init, key, rangeEnd, after })
    const page = await state.compare(readDiff, request)
    pages.push(page.diffs)
    after = page.nextAfter
  } while (after.length > 0)
  return pages
}
