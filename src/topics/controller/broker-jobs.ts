import type { JobName } from '../../base/async/job-table.js'
import { Job, type JobOptions } from '../../base/async/jobs.js'
import type { BrokerContext } from './context.js'

/** Logs a failure of background work, which is retried. */
export function logTopicError(
  warnings: BrokerContext['warnings'],
  what: string,
  error: unknown,
): void {
  warnings.warn('topic background task failed; retrying', { what, error })
}

/** Starts a job whose failures are logged under its name. */
export function startBrokerJob(
  name: JobName,
  { store, clock, warnings }: Pick<BrokerContext, 'store' | 'clock' | 'warnings'>,
  run: JobOptions['run'],
): Job {
  return new Job(name, {
    clock,
    run,
    isLeader: () => store.getRaftStatus().state === 'leader',
    onError: (error) => logTopicError(warnings, name, error),
  })
}
