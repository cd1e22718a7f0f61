import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { keyAfter, rangeOf } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { StoreCalls } from '../../client/concurrency/index.js'
import { isOutage, keepReloading } from '../../client/live/reloads.js'
import type { RemoteStore } from '../../client/transport/remote-store.js'
import {
  checkScopeCount,
  type InstanceSurvey,
  readReports,
  type Scope,
  Surveyor,
} from '../fleet/survey.js'
import { PrefixesSession } from '../source/prefixes-session.js'

/** `call` serves only undos and quotas. It may fail with `unimplemented`, as it does on etcd. */
export type InstancesStore = StoreCalls & Pick<RemoteStore, 'call'>

export interface FollowOptions {
  readonly clock: Clock
  readonly store: InstancesStore
  /** The prefix of the reports. */
  readonly prefix: string
  readonly signal: CancelSignal
  /** Returns whether to stop. It is never called concurrently, and may fail as a read does. */
  onSurvey(survey: InstanceSurvey): boolean | Promise<boolean>
  /** If present, outages are waited out. */
  readonly onOutage?: ((error: unknown) => void) | undefined
}

type Scopes = ReadonlyMap<string, Scope>

/**
 * Follows the reports together with the prefixes that they name, so that both are compared at one
 * revision. Resolves once `onSurvey` returns true or `signal` aborts.
 * @throws on an error that waiting would not fix
 */
export function followInstances(options: FollowOptions): Promise<void> {
  const { clock, signal, onSurvey, onOutage } = options
  let scopes: Scopes = new Map()
  return withLinkedSource(signal, (closed) => {
    const deliver = async (survey: InstanceSurvey): Promise<void> => {
      if (await onSurvey(survey)) closed.abort(undefined)
    }
    const runSession = async (session: CancelSource): Promise<unknown> => {
      for (;;) {
        const end = await withLinkedSource(session, (source) =>
          followScopes(scopes, source, options, deliver),
        )
        if ('error' in end) {
          if (!closed.aborted) onOutage?.(end.error)
          return end.error
        }
        scopes = end.scopes
      }
    }
    return keepReloading({
      clock,
      closed,
      runSession,
      // Every reload fails the command for the same reasons as the first load.
      hasLoaded: () => false,
      outlasts: async (error) =>
        onOutage !== undefined && isOutage(error) && !hasCode(error, 'tls-failed'),
      onInterrupted: () => {},
      onError: () => {},
    })
  })
}

/** Runs until it fails, or until the reports name a prefix that is not among `scopes`. */
async function followScopes(
  scopes: Scopes,
  source: CancelSource,
  { store, clock, prefix }: FollowOptions,
  deliver: (survey: InstanceSurvey) => Promise<void>,
): Promise<{ readonly scopes: Scopes } | { readonly error: unknown }> {
  checkScopeCount(scopes)
  const all = [...scopes].map(([id, scope]) => ({ id, range: rangeOfScope(scope) }))
  let denials: boolean[]
  try {
    denials = await Promise.all(all.map(({ range }) => isDenied(store, range, source)))
  } catch (error) {
    return { error }
  }
  const readable = all.filter((_, index) => !denials[index])
  const surveyor = new Surveyor()
  let needed: Scopes | undefined
  const error = await new PrefixesSession({
    calls: store,
    clock,
    source,
    ranges: [rangeOf(prefix), ...readable.map(({ range }) => range)],
    setInSync: () => {},
    deliver: async ({ revision, layers: [entries = [], ...layers] }) => {
      const reports = readReports(entries)
      if ([...reports.scopes.keys()].every((id) => scopes.has(id))) {
        const settings = new Map(readable.map(({ id }, index) => [id, layers[index] ?? []]))
        await deliver(surveyor.survey(revision, reports, settings))
      } else {
        needed = reports.scopes
        source.abort(undefined)
      }
    },
  }).run()
  return needed === undefined ? { error } : { scopes: needed }
}

type Range = ReturnType<typeof rangeOf>

export function rangeOfScope({ prefix, exact }: Scope): Range {
  const key = Buffer.from(prefix)
  return exact ? { key, rangeEnd: keyAfter(key) } : rangeOf(prefix)
}

/** @throws any other failure, which says nothing about permissions */
async function isDenied(
  store: InstancesStore,
  range: Range,
  signal: CancelSignal,
): Promise<boolean> {
  try {
    await store.range({ ...range, countOnly: true }, { signal })
    return false
  } catch (error) {
    if (hasCode(error, 'permission-denied')) return true
    throw error
  }
}
