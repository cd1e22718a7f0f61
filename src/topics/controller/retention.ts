import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Job } from '../../base/async/jobs.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode } from '../../base/errors/errors.js'
import type { Retention } from '../partitions/index.js'
import { logTopicError, startBrokerJob } from './broker-jobs.js'
import type { BrokerContext } from './context.js'
import type { Metadata } from './metadata/metadata.js'
import { groupIdOf, type TopicMetadata } from './metadata/metadata-schema.js'
import { invalidTopic } from './placement/placement.js'

/** An earlier release would keep the producers, and so accept appends that the others reject. */
const expiryVersion = '0.12.0'

const names = ['retention.ms', 'retention.bytes'] as const

/**
 * Parses a topic setting. Returns undefined for the default.
 * @throws MetastoreError `invalid-topic`
 */
export function readConfig(name: string, value: string): number | undefined {
  if (!names.some((known) => known === name)) {
    throw invalidTopic(
      `unknown topic setting ${quote(name)}: expected ${names.join(' or ')} (for counts, use --partitions or --replicas)`,
    )
  }
  if (value === '' || value === '-1') return undefined
  const number = Number(value)
  if (/^\d+$/.test(value) && Number.isSafeInteger(number)) return number
  throw invalidTopic(`${name} must be a non-negative integer or -1, got ${quote(value)}`)
}

export interface CleanerOptions
  extends Pick<BrokerContext, 'store' | 'groups' | 'clock' | 'warnings'> {
  readonly metadata: Metadata
}

/** Enforces retention, and expires idle producers, on the partitions that this member leads. */
export function startCleaner(options: CleanerOptions): Job {
  return startBrokerJob('removing old records', options, async (closing) => {
    for (const topic of [...options.metadata.topics.values()]) {
      if (topic.config.size > 0) await clean(topic, options, closing)
    }
    await options.groups
      .expireProducers(() => options.store.requireVersion(expiryVersion, { signal: closing }))
      .catch((error: unknown) => {
        if (!hasCode(error, 'not-capable')) throw error
      })
  })
}

async function clean(
  { id, partitions, config }: TopicMetadata,
  { groups, warnings }: CleanerOptions,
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
      .catch((error: unknown) => logTopicError(warnings, 'removing old records', error))
  }
}
