// `clock-steps.json`, which exists once the clock has been set back. It only delays retention, so no failure stops the member.

import { join } from 'node:path'
import * as v from 'valibot'
import { type FileSystem, readWholeFile, replaceFile } from '../../../base/disk/file-system.js'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { currentFormat } from '../../../base/formats.js'
import type { Logger } from '../../../base/logging/logger.js'
import type { Clock } from '../../../base/time/clock.js'
import { ClockSteps, type UncertainPeriod } from './clock-steps.js'

const formatVersion = currentFormat('clockSteps')

const schema = v.object({
  formatVersion: v.literal(formatVersion),
  periods: v.array(
    v.object({ fromMs: v.number(), untilMs: v.optional(v.number()), behindMs: v.number() }),
  ),
})

const anyDate: UncertainPeriod = { fromMs: 0, behindMs: Number.MAX_SAFE_INTEGER }

interface Place {
  readonly fileSystem: FileSystem
  readonly directory: string
  readonly logger?: Logger | undefined
}

export async function openClockSteps(options: {
  readonly clock: Pick<Clock, 'nowMs'>
  readonly dateMs: () => number
  readonly storage?: Place | undefined
}): Promise<ClockSteps> {
  const { clock, dateMs, storage } = options
  return new ClockSteps({
    nowMs: () => clock.nowMs(),
    dateMs,
    stored: storage ? await read(storage) : [],
    store: async (periods) => storage && write(storage, periods),
  })
}

function pathIn(directory: string): string {
  return join(directory, 'clock-steps.json')
}

async function read({ fileSystem, directory, logger }: Place): Promise<UncertainPeriod[]> {
  const path = pathIn(directory)
  try {
    if (!(await fileSystem.exists(path))) return []
    return v.parse(schema, parseJson(String(await readWholeFile(fileSystem, path)))).periods
  } catch (error) {
    logger?.warn('cannot read the clock steps; topic records may expire late', { path, error })
    return [anyDate]
  }
}

async function write(
  { fileSystem, directory, logger }: Place,
  periods: readonly UncertainPeriod[],
): Promise<void> {
  const path = pathIn(directory)
  const bytes = Buffer.from(`${JSON.stringify({ formatVersion, periods })}\n`)
  await replaceFile(fileSystem, path, bytes).catch((error: unknown) => {
    const message = 'cannot store the clock steps; after a restart, topic records may expire early'
    logger?.warn(message, { path, error })
  })
}
