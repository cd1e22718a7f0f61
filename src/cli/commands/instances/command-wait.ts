// What `instances --wait` and `import --wait` share: the flags and the progress display.

import { abortable } from '../../../base/async/cancel-signal.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import type { InstancesStore } from '../../../settings/index.js'
import type { waitFlags } from '../../parsing/command-definition.js'
import type { FlagValues } from '../../parsing/flag.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags } from '../shared/client-flags.js'
import {
  checkInstances,
  type InstancesRequest,
  type InstancesResult,
  type WaitRequest,
} from './check-instances.js'
import { WaitProgress } from './wait-progress.js'

/** Covers a trial that is under way and then the wait's own, each with two bakes and seven slow restarts. */
const defaultTimeoutMs = 900_000

/** @throws MetastoreError `configuration-invalid` */
export function waitOf(
  flags: FlagValues<typeof waitFlags> & { readonly wait: boolean },
): WaitRequest | undefined {
  const timeoutMs = new ClientFlags<'timeout'>(flags, {}).duration('timeout') ?? defaultTimeoutMs
  const { expect = '1' } = flags
  if (!/^[1-9]\d{0,8}$/.test(expect)) {
    throw configurationError(`--expect: must be a positive integer, not ${quote(expect)}`)
  }
  if (flags.wait)
    return { timeoutMs, expected: Number(expect), undoOnReject: flags['undo-on-reject'] }
  for (const name of ['timeout', 'expect'] as const) {
    if (flags[name] !== undefined) throw configurationError(`--${name}: requires --wait`)
  }
  if (flags['undo-on-reject']) throw configurationError('--undo-on-reject: requires --wait')
  return undefined
}

/** @throws like {@link checkInstances}, or the reason of `signal`, after which the store must be closed */
export async function checkWithProgress(
  store: InstancesStore,
  { wait, ...request }: InstancesRequest,
  process: CommandProcess,
  signal?: AbortSignal,
): Promise<InstancesResult> {
  using progress = new WaitProgress(process, systemClock)
  const onProgress = (text: string): void => {
    if (!signal?.aborted) progress.show(text)
  }
  const checking = checkInstances(store, systemClock, {
    ...request,
    wait: wait && { ...wait, onProgress },
  })
  return await abortable(checking, signal)
}
