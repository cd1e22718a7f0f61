// Says how much space a restore needs, once it has filled the disk. Only that is proof of a
// shortage: a file system that compresses needs less than any estimate.

import { type RestoreSizes, restoreSpaceBytes } from '../../../archive/replay/index.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { isNoSpace } from '../../../base/disk/io-errors.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import type { DirectoryLocation } from '../../../member/data-directory/location.js'
import { spaceAt } from './member-capacity.js'

const mebibyte = 2 ** 20

type SourceSizes = Pick<RestoreSizes, 'peakBytes' | 'recordsBytes'>

/** Handles the rejection of an install, which has removed what it wrote by then. */
export function explainSpace(
  location: DirectoryLocation,
  measure: () => Promise<SourceSizes>,
): (cause: unknown) => Promise<never> {
  return async (cause) => {
    if (!isNoSpace(cause)) throw cause
    const advice = await measure()
      .then((sizes) => describeNeeds(location, sizes))
      .catch((error: unknown) => `cannot estimate the space needed: ${messageOf(error)}`)
    const code = cause instanceof MetastoreError ? cause.code : 'no-space'
    throw new MetastoreError(code, `${messageOf(cause)}; ${advice}`, { cause })
  }
}

async function describeNeeds(
  { disk: { fileSystem }, dataDirectory, walDirectory, engine }: DirectoryLocation,
  { peakBytes, recordsBytes }: SourceSizes,
): Promise<string> {
  // Topic records and the memory engine's snapshots are beside the log.
  const logSizes = engine === 'memory' ? { engine, peakBytes, recordsBytes } : { recordsBytes }
  const needs = await Promise.all(
    walDirectory === undefined
      ? [needOf(fileSystem, dataDirectory, { engine, peakBytes, recordsBytes })]
      : [
          needOf(fileSystem, dataDirectory, { peakBytes }),
          needOf(fileSystem, walDirectory, logSizes),
        ],
  )
  const text = `the restore needs about ${needs.map((each) => each.text).join(', plus ')}`
  return needs.some(({ isShort }) => isShort)
    ? text
    : `${text}; since that was not enough, a quota applies, the disk is shared, or the estimate is too low`
}

async function needOf(
  files: FileSystem,
  directory: string,
  sizes: RestoreSizes,
): Promise<{ text: string; isShort: boolean }> {
  const { totalBytes, freeBytes, path } = await spaceAt(files, directory)
  const isKnown = Number.isFinite(totalBytes)
  const usedBytes = isKnown ? totalBytes - freeBytes : 0
  // Even an empty member has a preallocated log and reserves.
  const bytes = restoreSpaceBytes({ bases: [] }, { ...sizes, usedBytes }) + 4 * mebibyte
  const current = isKnown ? ` (now ${Math.floor(freeBytes / mebibyte)} MiB)` : ''
  return {
    text: `${Math.ceil(bytes / mebibyte)} MiB free in ${path}${current}`,
    isShort: !isKnown || freeBytes < bytes,
  }
}
