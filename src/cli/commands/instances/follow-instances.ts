import { type CancelSignal, withLinkedSource } from '../../../base/cancel-signal.js'
import { hasCode } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { LivePrefixes, type PrefixSnapshot, type RemoteStore } from '../../../client/index.js'
import { rangeOf } from '../../parsing/request-flags.js'
import { readReports, type Survey, Surveyor } from './survey.js'

/** The distinct prefixes of all instances together. Each takes a watch. */
const maxPrefixes = 500

export interface FollowOptions {
  readonly store: RemoteStore
  /** The prefix of the reports. */
  readonly prefix: string
  readonly signal: CancelSignal
  /** Returns whether to stop. */
  onSurvey(survey: Survey): boolean
  /** If present, outages are waited out. Without an error, the connection was lost. */
  readonly onOutage?: ((error?: unknown) => void) | undefined
}

/**
 * Follows the reports together with the prefixes that they name, so that both are compared at one
 * revision. Resolves once `onSurvey` returns true.
 * @throws if `signal` aborts, or on an error that waiting would not fix
 */
export async function followInstances(options: FollowOptions): Promise<void> {
  let named: readonly string[] | undefined = []
  while (named !== undefined) named = await followPrefixes(named, options)
}

/** Resolves with the prefixes that the reports name, as soon as one of them is not in `named`. */
async function followPrefixes(
  named: readonly string[],
  { store, prefix, signal, onSurvey, onOutage }: FollowOptions,
): Promise<readonly string[] | undefined> {
  if (named.length > maxPrefixes) {
    throw new Error(
      `the instances follow ${named.length} different prefixes, and the limit is ${maxPrefixes}; select fewer instances with a longer prefix`,
    )
  }
  const denials = await Promise.all(named.map((each) => isDenied(store, each, signal)))
  const readable = named.filter((_, index) => !denials[index])
  const known = new Set(named)
  let surveyor = new Surveyor()
  return withLinkedSource(signal, (source) => {
    const outcome = new Promise<readonly string[] | undefined>((resolve, reject) => {
      const finish = (next?: readonly string[]): void => {
        resolve(next)
        source.abort(undefined)
      }
      const onCurrent = ({ revision, layers }: PrefixSnapshot): void => {
        const reports = readReports(layers[0] ?? [])
        const needed = [...new Set(reports.found.flatMap(({ report }) => report.prefixes))]
        const settings = new Map(readable.map((each, index) => [each, layers[index + 1] ?? []]))
        if (needed.some((each) => !known.has(each))) finish(needed)
        else if (onSurvey(surveyor.survey(revision, reports, settings))) finish()
      }
      LivePrefixes.open({
        calls: store,
        clock: systemClock,
        prefixes: [prefix, ...readable].map((each) => Buffer.from(each)),
        signal: source,
        accept: () => {},
        onCurrent,
        // The cluster was replaced by one without any of the keys.
        onRejected: () => finish([]),
        onWarning: () => {},
        ...(onOutage && { onWaiting: onOutage }),
        onError: reject,
        onSync: (inSync) => {
          if (inSync || source.aborted) return
          surveyor = new Surveyor()
          onOutage?.()
        },
        onClose: reject,
      }).catch(reject)
    })
    return outcome.finally(() => source.abort(undefined))
  })
}

/** Any other failure is left to the load that follows. */
function isDenied(store: RemoteStore, prefix: string, signal: CancelSignal): Promise<boolean> {
  return store.range({ ...rangeOf(prefix), countOnly: true }, { signal }).then(
    () => false,
    (error: unknown) => hasCode(error, 'permission-denied'),
  )
}
