import { BackgroundTask } from '../../base/background-task.js'
import type { CancelSignal } from '../../base/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { pause } from '../../base/time/clock.js'
import type { Retention } from '../partitions/index.js'
import type { BrokerContext } from './context.js'
import type { Metadata } from './metadata/metadata.js'
import { groupIdOf, type TopicMetadata } from './metadata/metadata-schema.js'
import { invalidTopic } from './placement/placement.js'

/** How often leaders enforce retention. */
const intervalMs = 10_000

const names = ['retention.ms', 'retention.bytes'] as const

/**
 * Parses a topic setting. Returns undefined for the default.
 * @throws MetastoreError `invalid-topic`
 */
export function readConfig(name: string, value: string): number | undefined {
  if (!names.some((known) => known === name)) {
    throw invalidTopic(`unknown topic setting ${quote(name)}: expected ${names.join(' or ')}`)
  }
  if (value === '' || value === '-1') return undefined
  const number = Number(value)
  if (/^\d+$/.test(value) && Number.isSafeInteger(number)) return number
  throw invalidTopic(`${name} must be a non-negative integer or -1, got ${quote(value)}`)
}

export interface CleanerOptions extends Pick<BrokerContext, 'groups' | 'clock' | 'onError'> {
  readonly metadata: Metadata
}

/** Enforces retention on the partitions that this member leads. */
export function startCleaner(options: CleanerOptions): BackgroundTask {
  const { metadata, clock } = options
  return new BackgroundTask(async (closing) => {
    while (!closing.aborted) {
      await pause(clock, intervalMs, closing)
      for (const topic of [...metadata.topics.values()]) {
        if (topic.config.size > 0) await clean(topic, options, closing)
      }
    }
  })
}

async function clean(
  { id, partitions, config }: TopicMetadata,
  { groups, onError }: CleanerOptions,
  closing: CancelSignal,
): Promise<void> {
  const retention: Retention = {
    maxAgeMs: config.get('retention.ms'),
    maxBytes: config.get('retention.bytes'),
  }
  for (const partition of partitions.keys()) {
    const group = groupIdOf(id, partition)
    if (closing.aborted || groups.status(group)?.role !== 'leader') continue
    await groups
      .removeOld(group, retention)
      .catch((error: unknown) => onError('removing old records', error))
  }
}
