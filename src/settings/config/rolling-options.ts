import { configurationError } from '../../base/errors/errors.js'
import { checkOptions } from '../../client/values.js'

/** When an instance of a rolling `client.config` is ready, so that the next ones may follow. */
export interface RollingConfigOptions<Value = unknown> {
  /**
   * How long the instance must stay healthy before it counts as ready. Defaults to 0.
   * Without `ready`, 3 s are added.
   */
  readonly minReadyMs?: number | undefined
  /** How long the first instance, and then the whole fleet, must stay healthy with a change. Defaults to a minute. */
  readonly bakeTimeMs?: number | undefined
  /**
   * Checks the service, which is using `value`. It fails by returning false, throwing or not
   * finishing in time, when `signal` aborts. It is first called after `client.config` has resolved.
   */
  readonly ready?: ((value: Value, signal: AbortSignal) => unknown) | undefined
  /**
   * Declares a program that ends when its work is done. It proves a change by running out of work with
   * exit code 0. Any other process that ends in a trial has failed, unless it got SIGTERM or SIGINT.
   */
  readonly job?: boolean | undefined
}

/** Returns undefined if the configuration is not rolling. */
export function rollingOptionsOf<Value>(
  rolling: boolean | RollingConfigOptions<Value> | undefined,
  report: string | undefined,
): RollingConfigOptions<Value> | undefined {
  if (!rolling) return undefined
  const options = rolling === true ? {} : rolling
  checkOptions(options, 'minReadyMs', 'bakeTimeMs', 'ready', 'job')
  if (report !== undefined) return options
  throw configurationError(
    'rolling: needs the report option, under whose prefix the instances coordinate',
  )
}
