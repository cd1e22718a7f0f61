import { acceptLossCommand } from '../../../base/errors/accept-loss-command.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import { partitionOf, topicIdOf } from '../metadata/metadata-schema.js'

/** Logs every change in the condition of a local replica. Returns a function that stops it. */
export function logConditions(
  options: Pick<BrokerContext, 'groups' | 'logger'> & { readonly metadata: Metadata },
): () => void {
  const { groups, metadata } = options
  const logger = options.logger.with({ caller: 'topics/controller/health/condition-log.ts' })
  return groups.onConditionChange((id, condition, { file, reason }) => {
    const topic = metadata.topicWithId(topicIdOf(id))?.name
    const fields = { topic: topic ?? '', partition: partitionOf(id), file, reason }
    if (condition === 'healthy') logger.info('rebuilt a partition replica', fields)
    else if (condition === 'rebuilding')
      logger.warn('rebuilding a damaged partition replica', fields)
    else {
      const hint = advise('start-replicas-or-accept-loss', {
        command: acceptLossCommand(fields.topic, fields.partition),
      })
      logger.error('too few intact replicas remain to rebuild a partition', { ...fields, hint })
    }
  })
}
