import {
  type CancelSignal,
  CancelSource,
  readCanceledError,
} from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { waitsOf } from '../../domain/problems/availability.js'
import { problem, toProblem } from '../../domain/problems/kinds.js'
import { getClusterStatusMethod } from '../../wire/generated/admin-service.js'
import { memberListMethod } from '../../wire/generated/cluster-service.js'
import { statusMethod } from '../../wire/generated/maintenance-service.js'
import {
  type GetClusterStatusResponse,
  type Member,
  type MemberListResponse,
  MemberStatus,
  type StatusResponse,
} from '../../wire/index.js'
import type { Method, Rpc } from '../transport/rpc.js'
import { checkOptions } from '../values.js'
import { type ClusterStatus, clusterStatusOf, type MemberReport } from './cluster-status.js'

export interface StatusOptions {
  /** How long to wait for a member before reporting it as unreachable. Defaults to 3,000. */
  readonly timeoutMs?: number | undefined
  readonly signal?: CancelSignal | undefined
}

const defaultTimeoutMs = 3000
const allDownAdvice =
  'no member responds: check the endpoints and the network, and restart any stopped members with their usual settings and data'

interface Connection {
  readonly rpc: Rpc
  readonly clock: Clock
}

export interface SurveyResult {
  readonly status: ClusterStatus
  /** The responses that `status` summarizes. */
  readonly reports: readonly MemberReport[]
  /** The client's endpoints that belong to another cluster with a leader. Empty unless they were looked for. */
  readonly strangers: readonly string[]
}

/** Returns the summary of {@link surveyMembers}. */
export async function readStatus(
  connection: Connection,
  options?: StatusOptions,
): Promise<ClusterStatus> {
  return (await surveyMembers(connection, options)).status
}

/**
 * Asks all members for their status in parallel. It needs no leader.
 * @param findsStrangers whether to wait also for the endpoints that are not members
 * @throws MetastoreError only if none of the client's endpoints returns the member list
 */
export async function surveyMembers(
  { rpc, clock }: Connection,
  options: StatusOptions = {},
  findsStrangers = false,
): Promise<SurveyResult> {
  checkOptions(options, 'timeoutMs', 'signal')
  const { timeoutMs = defaultTimeoutMs, signal } = options
  if (!(timeoutMs > 0)) throw new TypeError(`timeoutMs must be greater than 0, got ${timeoutMs}`)
  const query = new StatusQuery(rpc, clock, timeoutMs)
  const stop = (): void => query.stop()
  signal?.addEventListener('abort', stop)
  try {
    if (signal?.aborted) stop()
    const result = await query.run(findsStrangers)
    if (!signal?.aborted) return result
  } catch (error) {
    if (!signal?.aborted) throw error
  } finally {
    signal?.removeEventListener('abort', stop)
    stop()
  }
  throw readCanceledError(signal?.reason)
}

interface Found extends MemberReport {
  /** What this member knows about all members. */
  readonly view?: GetClusterStatusResponse | undefined
}

/** One round of status requests. */
class StatusQuery {
  readonly #rpc: Rpc
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #stopped = new CancelSource()
  readonly #connections = new Map<string, ReturnType<Rpc['at']>>()
  readonly #statuses = new Map<string, Promise<StatusResponse>>()

  constructor(rpc: Rpc, clock: Clock, timeoutMs: number) {
    this.#rpc = rpc
    this.#clock = clock
    this.#timeoutMs = timeoutMs
  }

  async run(findsStrangers: boolean): Promise<SurveyResult> {
    const { endpoints } = this.#rpc
    // Started now, so that explaining a failure takes no second timeout.
    const responder = firstOf(endpoints.map((each) => this.#statusAt(each).then(() => each))).catch(
      () => undefined,
    )
    const { header, members, source } = await Promise.any(
      endpoints.map(async (source) => ({
        ...(await this.#listMembers(source)),
        source,
      })),
    ).catch(async ({ errors }: AggregateError) => {
      throw (await this.#waitAt(await responder)) ?? noMemberList(errors)
    })
    const clusterId = header?.clusterId ?? 0n
    // A member's advertised URLs may not be reachable from here, as with a mapped port.
    const candidatesOf = ({ id, clientUrls }: Member) =>
      id === header?.memberId ? [source] : [...clientUrls, ...endpoints]
    const found = await Promise.all(
      members.map((member) => this.#find(member, clusterId, candidatesOf(member))),
    )
    const reports = found.map((each) => ({
      ...each,
      details: each.details ?? detailsOf(each, found),
    }))
    const clockSkew = found
      .flatMap(({ view }) => view?.problems?.findings ?? [])
      .find(({ id }) => id === 'clock-skew')
    const skew = clockSkew && toProblem(clockSkew)
    const strangers = findsStrangers ? await this.#strangers(members) : []
    return { status: clusterStatusOf(clusterId, reports, Date.now(), skew), reports, strangers }
  }

  /** A member that is joining, or was just removed, has no leader or follows one of `members`. */
  async #strangers(members: readonly Member[]): Promise<string[]> {
    const { endpoints } = this.#rpc
    const statuses = await Promise.all(
      endpoints.map((each) => this.#statusAt(each).catch(() => undefined)),
    )
    return endpoints.filter((_endpoint, at) => {
      const { leader = 0n, header } = statuses[at] ?? {}
      return leader !== 0n && members.every(({ id }) => id !== leader && id !== header?.memberId)
    })
  }

  stop(): void {
    this.#stopped.abort(undefined)
    for (const connection of this.#connections.values()) connection.close()
  }

  async #listMembers(endpoint: string): Promise<MemberListResponse> {
    try {
      return await this.#call(endpoint, memberListMethod)
    } catch (error) {
      if (!hasCode(error, 'learner-refuses')) throw error
      const message = `${endpoint} is a learner, which does not list the members: add the endpoint of a voting member`
      throw new MetastoreError(error.code, message, { cause: error })
    }
  }

  /** A member that is waiting for its data does not know the other members. */
  async #waitAt(endpoint: string | undefined): Promise<MetastoreError | undefined> {
    if (endpoint === undefined) return undefined
    const { members = [] } = (await this.#viewAt(endpoint)).view ?? {}
    const [wait] = members.length === 1 ? waitsOf(members[0]) : []
    if (wait === undefined) return undefined
    const message = `${wait.detail} (${wait.id}). ${wait.remedy.replace(/\.$/, '')} (to see the cluster, add another member's endpoint)`
    return new MetastoreError('no-leader', message)
  }

  /** Returns the first response that comes from this member. */
  async #find(member: Member, clusterId: bigint, candidates: string[]): Promise<Found> {
    const ask = async (endpoint: string): Promise<Found> => {
      const status = await this.#statusAt(endpoint)
      const { header } = status
      if (header?.memberId === member.id && header.clusterId === clusterId)
        return { member, status, ...(await this.#viewAt(endpoint)) }
      // A member that is deciding how to start has no ID yet, so only its address identifies it.
      if (header?.memberId === 0n && member.clientUrls.includes(endpoint)) {
        const [details] = (await this.#viewAt(endpoint)).view?.members ?? []
        const [wait] = waitsOf(details)
        if (wait !== undefined) return { member, details, error: wait.detail }
      }
      throw new MetastoreError('unreachable', `another server responds at ${endpoint}`)
    }
    try {
      return await firstOf(candidates.map(ask))
    } catch (error) {
      const hasStarted = member.clientUrls.length > 0
      return { member, error: hasStarted ? messageOf(error) : 'it has not started yet' }
    }
  }

  #statusAt(endpoint: string): Promise<StatusResponse> {
    return this.#statuses.getOrInsertComputed(endpoint, () => this.#call(endpoint, statusMethod))
  }

  async #viewAt(endpoint: string): Promise<Pick<Found, 'view' | 'detailsError'>> {
    try {
      return { view: await this.#call(endpoint, getClusterStatusMethod) }
    } catch (error) {
      // etcd lacks the method, and a learner rejects it.
      if (hasCode(error, 'unimplemented', 'learner-refuses')) return {}
      return { detailsError: messageOf(error) }
    }
  }

  async #call<Request, Response>(
    endpoint: string,
    method: Method<Request, Response>,
  ): Promise<Response> {
    if (this.#stopped.aborted) throw new MetastoreError('request-canceled')
    // An advertised URL must not make a TLS client send its password in plaintext.
    if (!isHttps(endpoint) && this.#rpc.endpoints.every(isHttps)) {
      throw new MetastoreError('unreachable', `${endpoint} does not use TLS, but this client does`)
    }
    const connection = this.#connections.getOrInsertComputed(endpoint, () => this.#rpc.at(endpoint))
    const timeoutError = () => new MetastoreError('deadline-exceeded')
    return withDeadline(
      { clock: this.#clock, timeoutMs: this.#timeoutMs, timeoutError },
      async (signal) => {
        let lastError: unknown
        const onRetry = (error: unknown): void => {
          lastError = error
        }
        try {
          const options = { signal, repeatable: true, needsLeader: false, onRetry }
          return await connection.call(method, {}, options)
        } catch (error) {
          if (!signal.aborted || hasCode(error, 'unreachable', 'tls-failed')) throw error
          // The request itself needs no leader, so it was the login that was rejected.
          if (hasCode(lastError, 'no-leader')) {
            const message = `${endpoint} responds, but has no leader, which a password login needs`
            throw new MetastoreError('no-leader', message)
          }
          const message = `no response from ${endpoint} within ${this.#timeoutMs} ms`
          throw new MetastoreError('unreachable', message)
        }
      },
    )
  }
}

/** A member's own account comes first, because an older member drops its peers' newer fields. */
function detailsOf(subject: Found, all: readonly Found[]): MemberStatus | undefined {
  const accounts = [subject, ...all].flatMap(
    ({ view }) => view?.members.find(({ memberId }) => memberId === subject.member.id) ?? [],
  )
  const details = accounts.find(({ problems }) => problems) ?? accounts[0]
  const version = details?.version ?? accounts.find((each) => each.version)?.version
  return details && MemberStatus.create({ ...details, version })
}

/** Has the messages of all endpoints' errors and, unless the quorum is missing, the code of the first. */
function noMemberList(errors: readonly unknown[]): unknown {
  const [first = new MetastoreError('unreachable')] = errors
  if (!(first instanceof MetastoreError)) return first
  const reasons = new Set(errors.map(messageOf))
  if (errors.every((each) => hasCode(each, 'unreachable'))) reasons.add(allDownAdvice)
  else if (errors.every((each) => hasCode(each, 'unreachable', 'no-leader'))) {
    const { title, id, detail, remedy } = problem('no-quorum', [...reasons].join('\n'))
    return new MetastoreError('no-leader', `${title} (${id}): ${detail}\n${remedy}`)
  }
  if (reasons.size < 2) return first
  return new MetastoreError(first.code, [...reasons].join('\n'), { cause: first })
}

function isHttps(endpoint: string): boolean {
  return endpoint.startsWith('https://')
}

/** Resolves with the first success, or rejects with the error of the first attempt. */
function firstOf<T>(attempts: readonly Promise<T>[]): Promise<T> {
  return Promise.any(attempts).catch(({ errors }: AggregateError) => {
    throw errors[0] ?? new MetastoreError('unreachable')
  })
}
