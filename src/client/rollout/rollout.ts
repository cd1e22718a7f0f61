// Carries out the decisions of the rollout machine for one instance. The first instance keeps the
// lock while it tries a change alone. Only the lock's holder watches the turns, and a waiter only its
// predecessor. Those who follow leave the record as it is, so the cost per instance is constant.

import { abortable, type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Clock, pause, withDeadline } from '../../base/time/clock.js'
import {
  awaitCleanup,
  defaultTtlSeconds,
  Ownership,
  Retries,
  Session,
} from '../concurrency/index.js'
import { changeRevisionOf, hasShrunkSince, lastPutOf } from '../config/change-revision.js'
import { hasSameContents, type PrefixSnapshot } from '../config/prefix-snapshot.js'
import {
  type ChangeReading,
  FleetKeys,
  type FleetOptions,
  type Mark,
  turnId,
} from './fleet-keys.js'
import type { Identity } from './reporter.js'
import { type SettingsState, stateOf } from './state/instance-report.js'
import {
  advance,
  type Cause,
  causeOfLapse,
  decideStart,
  decideTurn,
  fallbackRank,
  fallbackStates,
  isSameState,
  mayFollow,
  needsAttempt,
  openAttempts,
  type RolloutEvent,
  recordedState,
  stateOnTrial,
  verdictOn,
  widthFor,
} from './state/rollout-machine.js'
import { type Attempt, type RolloutRecord, readyId, type Verdict } from './state/rollout-record.js'

const backoff = { firstMs: 250, maxMs: 10_000 }
/** How long each step of a start waits for the cluster. */
const startTimeoutMs = 5000
/** How often an instance whose change is older than the candidate looks again. */
const outdatedPauseMs = 1000
/** The news that is worth telling about values from the cache. */
const cachedEvents: readonly (RolloutEvent['type'] | undefined)[] = [
  'failed',
  'lapsed',
  'settled',
  'withdrawn',
]

export interface RolloutOptions extends FleetOptions {
  readonly clock: Clock
  readonly identity: Identity
}

/** The permission to try a change. Its methods work in the background, after the earlier notes. */
export interface Turn {
  readonly attempt: Attempt
  /** Whether it tries the change alone, instead of following another instance. */
  readonly isFirst: boolean
  /** Aborts once its lease is no longer renewed. */
  readonly ended: CancelSignal
  /** Call once a program is ready again. */
  end(): void
  /** Leaves the turn to expire, so that the instance can return before the next one restarts. */
  abandon(): void
}

export interface Request {
  /** The change that is needed by now, so that a further one does not cost the place in the queue. */
  wanted(): PrefixSnapshot
  readonly running: PrefixSnapshot | undefined
  /** Receives the rejection that holds the change back, and undefined once there is none. */
  onVerdict(verdict: Verdict | undefined): void
}

export interface Admission {
  readonly change: PrefixSnapshot
  readonly turn: Turn
}

export interface Fallbacks {
  /** In the order in which to try them. */
  readonly snapshots: readonly PrefixSnapshot[]
  /** The newest that is known to have run for a minute or finished a job. It may be the stored one. */
  readonly good?: PrefixSnapshot | undefined
  /** The revision of a state that has worked, and cannot be read. */
  readonly lostRevision?: number | undefined
}

export interface StartDecision {
  /** Whether to start with a fallback. */
  readonly defers: boolean
  /** Whether that is because this instance was killed in its first minute with the stored values. */
  readonly wasKilled?: boolean
  readonly verdict?: Verdict | undefined
  readonly turn?: Turn | undefined
}

/** One instance's part in the rollouts of its fleet. */
export class Rollout {
  readonly #options: RolloutOptions
  readonly #keys: FleetKeys
  readonly #closed = new CancelSource()
  readonly #pending = new Set<Promise<unknown>>()
  /** Resolves once the notes so far are written. */
  #noted: Promise<unknown> = Promise.resolve()
  #hasWarned = false
  /** The values with which the last process crashed, until the record has taken that into account. */
  #crashed: PrefixSnapshot | undefined
  /** Set while this is the instance that tries the last good values. */
  #retreat: Session | undefined
  /** Resolves once the last mark is written, or no longer wanted. */
  #marked: Promise<unknown> = Promise.resolve()
  /** Holds the turns after this instance was killed in an attempt. */
  readonly #suspicion = new CancelSource()

  constructor(options: RolloutOptions) {
    this.#options = options
    this.#keys = new FleetKeys(options)
  }

  /**
   * Combines the fleet's last good states with the cached ones. Never fails.
   * @param stored absent if the stored keys are unusable
   * @param cached newest first
   */
  fallbacks(
    stored: PrefixSnapshot | undefined,
    cached: readonly PrefixSnapshot[],
    signal: CancelSignal,
  ): Promise<Fallbacks> {
    return this.#briefly<Fallbacks>(
      { snapshots: cached, good: cached.at(-1) },
      signal,
      async (signal) => {
        await abortable(this.#noted, signal)
        const reading = await this.#keys.read(signal)
        const about = stored && (await this.#keys.about(stored, reading, signal))
        const { record } = about ?? reading
        const snapshots = [...cached]
        const find = (state: SettingsState | undefined) =>
          snapshots.find((each) => isSameState(stateOf(each), state))
        let lostRevision: number | undefined
        for (const state of fallbackStates(record, about?.state)) {
          if (find(state)) continue
          const snapshot = await this.#keys.recover(state, reading, signal)
          if (snapshot) snapshots.push(snapshot)
          else lostRevision ??= lastPutOf(state)
        }
        const rankOf = (each: PrefixSnapshot) =>
          fallbackRank(record, stateOf(each), each === cached.at(-1))
        snapshots.sort((a, b) => rankOf(b) - rankOf(a))
        const earlier = snapshots[0] && stateOf(snapshots[0])
        if (stored && hasShrunkSince(changeRevisionOf(stored), stateOf(stored), earlier))
          stored.changedAt = await this.#keys.date(stateOf(stored), signal, earlier)
        const settled = [find(record.good), cached.at(-1)]
        const isGood = about !== undefined && isSameState(about.state, record.good)
        const good = isGood ? stored : snapshots.find((each) => settled.includes(each))
        return { snapshots, good, lostRevision }
      },
    )
  }

  /** Decides about the stored values at a start, and records the attempt if it is one. Never fails. */
  start(
    stored: PrefixSnapshot,
    { hasFallback, isCached }: { readonly hasFallback: boolean; readonly isCached: boolean },
    signal: CancelSignal,
  ): Promise<StartDecision> {
    const hasCrashed =
      hasFallback && this.#crashed !== undefined && hasSameContents(stored, this.#crashed)
    return this.#briefly<StartDecision>({ defers: hasCrashed }, signal, async (signal) => {
      for (;;) {
        const reading = await this.#read(stored, signal)
        const { record, state, traffic } = reading
        const verdict = verdictOn(record, state)
        const { host, pid, isRunning } = this.#options.identity
        // Containers can share a host name and a process ID, so only the lease can confirm this.
        const wasOwn = (each: Attempt): boolean =>
          isCached && each.host === host && (each.pid === pid || !isRunning?.(each.pid))
        const wasKilled = !verdict && hasFallback && openAttempts(record, state).some(wasOwn)
        const isSuspect = wasKilled || (hasCrashed && !verdict)
        const decision = isSuspect ? 'defer' : decideStart(record, state, host)
        if (verdict && decision !== 'retrial') this.note(stored)
        // A turn without an attempt is that of a sibling which is starting with a fallback.
        const attempts = record.candidate?.attempts.length ?? 0
        const isAlone = async () =>
          traffic.queued === 0 &&
          traffic.turns <= attempts &&
          !(await this.#keys.isServing(stored, signal))
        const awaitsOutcome =
          hasFallback && (decision === 'defer' || (decision === 'join' && !(await isAlone())))
        const defers = awaitsOutcome || decision === 'rejected'
        const follows = !hasFallback || decision !== 'attempt'
        // If it has exited in its turn or with its fallback, the next instance must wait until it serves again.
        const isReturning = reading.hosts.includes(host) || decision === 'retrial'
        if (follows && !awaitsOutcome && !isReturning) return { defers, verdict }
        const turn = await this.#begin(stored, reading, { phase: 'start', follows }, signal)
        if (turn === undefined) continue
        // Any earlier, this would change the record under the turn, and the next reading would find no retrial.
        if (decision === 'retrial') this.note(stored, { type: 'stranded', host: undefined })
        if (wasKilled) this.#holdTurns(record.candidate?.readyMs ?? 0)
        return { defers, wasKilled, verdict, turn }
      }
    })
  }

  /** For long enough that the lease expires, and that the next instance would have been killed too. */
  #holdTurns(turnMs: number): void {
    const holdMs = Math.max(defaultTtlSeconds * 1000, 2 * turnMs)
    this.mark('turns', this.#suspicion)
    void pause(this.#options.clock, holdMs, this.#suspicion).then(() =>
      this.#suspicion.abort(undefined),
    )
  }

  /**
   * Waits for a turn, and through any rejection of the change. Outlasts every error, and resolves
   * with undefined if `signal` aborts.
   */
  take(request: Request, signal: CancelSignal): Promise<Admission | undefined> {
    const { clock, onWarning } = this.#options
    const onRetry = (error: unknown): void => {
      if (retries.count === 0) onWarning(`cannot take a turn, retrying: ${messageOf(error)}`)
    }
    const retries = new Retries({ clock, mayRetry: () => true, onRetry }, signal, { backoff })
    const take = async (): Promise<Admission | undefined> => {
      while (!signal.aborted) {
        await this.#noted
        const change = request.wanted()
        const reading = await this.#read(change, signal)
        const { record, state, traffic } = reading
        const decision = decideTurn(record, state, traffic)
        if (signal.aborted || change !== request.wanted()) continue
        request.onVerdict(verdictOn(record, state))
        if (decision === 'outdated') await pause(clock, outdatedPauseMs, signal)
        else if (decision !== 'rejected') {
          const admission = await this.#queue(request, signal)
          if (admission) return admission
        } else if (await this.#keys.write(reading, record, { signal })) {
          await this.#keys.untilRecordChanges(reading, signal)
        }
      }
      return undefined
    }
    return this.#track(retries.run(take))
  }

  /**
   * Keeps an attempt open for a program that has become ready, unless the record has enough. Call it
   * after the note of that. Returns the function that withdraws the attempt.
   */
  keepOpen(change: PrefixSnapshot): () => void {
    const signal = this.#closed
    const warn = (error: unknown): void => this.#warn(error)
    let turn: Turn | undefined
    let isWanted = true
    const open = async (): Promise<void> => {
      while (isWanted && turn === undefined) {
        const reading = await this.#read(change, signal)
        const state = stateOnTrial(reading.record, reading.state)
        if (state === undefined || !needsAttempt(reading.record, state)) return
        const beginning = { phase: 'start', isReady: true } as const
        turn = await this.#begin(change, { ...reading, state }, beginning, signal)
        // An outage of the cluster ends the lease, and must not look like a killed process.
        turn?.ended.addEventListener('abort', () => isWanted && renew())
      }
    }
    const withdraw = async (): Promise<void> => {
      if (turn) await this.#write(change, { type: 'withdrawn', id: turn.attempt.id })
      turn?.end()
      turn = undefined
    }
    const renew = (): void => {
      this.#afterNotes(withdraw, warn)
      this.#afterNotes(open, warn)
    }
    this.#afterNotes(open, warn)
    return () => {
      isWanted = false
      this.#afterNotes(withdraw, warn)
      this.#afterNotes(async () => turn?.end())
    }
  }

  /** Keeps a leased key until `signal` aborts. Outlasts every error. */
  mark(mark: Mark, signal: CancelSignal): void {
    const { clock } = this.#options
    const retries = new Retries({ clock, mayRetry: () => true }, signal, { backoff })
    const written = new CancelSource()
    const keep = async (): Promise<void> => {
      while (!signal.aborted) {
        const session = await Session.open(this.#leasing(signal))
        const lost = whenAborted(session.ended)
        try {
          await this.#keys.putMark(mark, session.lease, signal)
          written.abort(undefined)
          await abortable(lost, signal)
        } finally {
          this.#closeAfterNotes(session)
        }
      }
    }
    this.#marked = Promise.race([whenAborted(written), this.#track(retries.run(keep))])
  }

  /**
   * Finds out why the probes fail with a change. Never fails.
   * @param mayRetreat makes a cause that needs a retreat `pending` for the others, until {@link endRetreat}
   */
  causeOfLapse(change: PrefixSnapshot, mayRetreat: boolean, signal: CancelSignal): Promise<Cause> {
    return this.#briefly<Cause>('unknown', signal, async (signal) => {
      const { record, state, witnesses } = await this.#read(change, signal)
      const cause = causeOfLapse(record, state, witnesses)
      if (!mayRetreat || (cause !== 'unknown' && cause !== 'doubtful')) return cause
      const session = await Session.open(this.#leasing(signal))
      try {
        if (!(await this.#keys.claimRetreat(session.lease, signal))) return 'pending'
        if (!signal.aborted) this.#retreat = session
        return cause
      } finally {
        if (this.#retreat !== session) void this.#track(session.close())
      }
    })
  }

  endRetreat(): void {
    if (this.#retreat) this.#closeAfterNotes(this.#retreat)
    this.#retreat = undefined
  }

  /** A rejection, or a mark that takes over, must be stored before the others act on the deletion of a key. */
  #closeAfterNotes(session: Session): void {
    void this.#track(Promise.all([this.#noted, this.#marked]).then(() => session.close()))
  }

  /** Passes on the record and each change of it, until `signal` aborts. Outlasts every error. */
  watch(onRecord: (record: RolloutRecord) => void, signal: CancelSignal): void {
    const { clock } = this.#options
    const retries = new Retries({ clock, mayRetry: () => true }, signal, { backoff })
    const watch = async (): Promise<void> => {
      while (!signal.aborted) {
        const reading = await this.#keys.read(signal)
        onRecord(reading.record)
        await this.#keys.untilRecordChanges(reading, signal)
      }
    }
    void this.#track(retries.run(watch))
  }

  /** Waits up to 2 s for notes to be written and keys to be deleted. */
  async close(): Promise<void> {
    this.#suspicion.abort(undefined)
    const drain = async (): Promise<void> => {
      while (this.#pending.size > 0) await Promise.all(this.#pending)
    }
    await awaitCleanup(this.#options.clock, drain())
    this.#closed.abort(undefined)
  }

  /**
   * Tells the fleet, in the background and in the order of the calls. Without an event, it stores
   * what a reading implies.
   */
  note(change: PrefixSnapshot, event?: RolloutEvent): void {
    if (event?.type === 'failed' && event.isBelated) this.#crashed = change
    this.#afterNotes(
      () => this.#write(change, event),
      (error) => this.#warn(error),
    )
  }

  async #write(change: PrefixSnapshot, event: RolloutEvent | undefined): Promise<void> {
    const signal = this.#closed
    const isCached = this.#options.newest(change).fromCache
    if (isCached && !cachedEvents.includes(event?.type)) return
    for (;;) {
      const reading = await this.#read(change, signal)
      const { record, revision } = reading
      // The revisions of a cache may be from another history, unless the record names them too.
      const state = isCached ? recordedState(record, reading.state) : reading.state
      if (state === undefined) return
      const next = event ? advance(record, state, event, revision) : record
      const isWritten = await this.#keys.write(reading, next, { signal })
      if (isWritten && reading.stored && event?.type === 'failed') this.#crashed = undefined
      // One stranded host is enough, and many would compete for the field.
      if (isWritten || event?.type === 'stranded') return
    }
  }

  #afterNotes(work: () => Promise<unknown>, onError?: (error: unknown) => void): void {
    const retries = new Retries({ clock: this.#options.clock }, this.#closed)
    this.#noted = this.#track(this.#noted.then(() => retries.run(work)).catch(onError))
  }

  /** Resolves with undefined if the change is held back. */
  async #queue(request: Request, signal: CancelSignal): Promise<Admission | undefined> {
    const observer = { needsServer() {}, waitsFor() {} }
    const queue = { name: this.#keys.queue, value: emptyBuffer, observer }
    const lock = await Ownership.acquire({ ...this.#leasing(signal), ...queue })
    let keepsLock = false
    try {
      while (!signal.aborted) {
        const change = request.wanted()
        const reading = await this.#read(change, signal)
        const { record, state, traffic } = reading
        const decision = decideTurn(record, state, traffic)
        if (decision === 'rejected' || decision === 'outdated') break
        if (decision === 'wait') {
          await this.#keys.untilTurnEnds(reading, signal)
          continue
        }
        const follows = decision === 'follow'
        const { running } = request
        const turn = await this.#begin(
          change,
          reading,
          { phase: 'turn', lock, follows, running },
          signal,
        )
        if (turn === undefined) continue
        keepsLock = !follows
        if (follows && traffic.queued === 1) void this.#track(this.#keys.deleteVerdict(reading))
        return { change, turn }
      }
      return undefined
    } finally {
      if (!keepsLock) void this.#track(lock.release())
    }
  }

  /** Resolves with undefined if the record has changed since the reading. */
  async #begin(
    change: PrefixSnapshot,
    reading: ChangeReading,
    { phase, lock, follows, running, isReady }: Beginning,
    signal: CancelSignal,
  ): Promise<Turn | undefined> {
    const { host, pid } = this.#options.identity
    const { record, state, revision } = reading
    const session = await Session.open(this.#leasing(signal))
    const id = isReady ? readyId(state, turnId(session.lease)) : turnId(session.lease)
    const attempt = { id, host, pid, phase }
    const from = running?.fromCache === false ? stateOf(running) : undefined
    const began = { type: 'began', attempt, running: from } as const
    const next = follows ? record : advance(record, state, began, revision)
    // Only a restart or an attempt is resumed, so that a crash loop does not keep a turn forever.
    const turn = { id, lease: session.lease, host: phase === 'start' && follows ? '' : host }
    const close = () => void this.#track(session.close())
    try {
      if (!(await this.#keys.write(reading, next, { signal, lock, turn }))) {
        close()
        return undefined
      }
    } catch (error) {
      // The write may have been applied.
      this.note(change, { type: 'withdrawn', id: attempt.id })
      this.#closeAfterNotes(session)
      throw error
    }
    const kept = follows ? undefined : lock
    const release = (closeSession: () => void): void => {
      void this.#track(this.#noted.then(() => Promise.all([kept?.release(), closeSession()])))
    }
    return {
      attempt,
      isFirst: !follows,
      ended: session.ended,
      end: () => {
        if (kept) this.#afterNotes(() => this.#letOthersFollow(change, kept))
        release(close)
      },
      abandon: () => release(() => session.lose('the turn was abandoned')),
    }
  }

  async #letOthersFollow(change: PrefixSnapshot, lock: Ownership): Promise<void> {
    const reading = await this.#read(change, this.#closed)
    // By now, every instance that needs the change is queued, including this one.
    const { queued } = reading.traffic
    if (queued > 1 && mayFollow(reading.record, reading.state)) {
      await this.#keys.setWidth(reading, widthFor(queued), lock, this.#closed)
    }
  }

  async #read(change: PrefixSnapshot, signal: CancelSignal): Promise<ChangeReading> {
    return this.#keys.about(change, await this.#keys.read(signal), signal)
  }

  /** A start does not depend on the record. */
  async #briefly<T>(
    otherwise: T,
    signal: CancelSignal,
    work: (signal: CancelSignal) => Promise<T>,
  ): Promise<T> {
    const timeoutError = () => new MetastoreError('deadline-exceeded')
    const deadline = { clock: this.#options.clock, timeoutMs: startTimeoutMs, signal, timeoutError }
    try {
      return await withDeadline(deadline, work)
    } catch (error) {
      if (!signal.aborted) this.#warn(error)
      return otherwise
    }
  }

  #warn(error: unknown): void {
    if (this.#hasWarned || this.#closed.aborted) return
    this.#hasWarned = true
    this.#options.onWarning(`cannot use the rollout record: ${messageOf(error)}`)
  }

  #leasing(signal: CancelSignal) {
    const { calls, clock } = this.#options
    return { calls, clock, signal, ttlSeconds: defaultTtlSeconds }
  }

  /** Ignores a failure: keys expire, and without a width the next instance tries alone. */
  #track<T>(work: Promise<T>): Promise<T | undefined> {
    const settled = work.catch(() => undefined).finally(() => this.#pending.delete(settled))
    this.#pending.add(settled)
    return settled
  }
}

function whenAborted(signal: CancelSignal): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(undefined)))
}

interface Beginning {
  readonly phase: 'turn' | 'start'
  readonly lock?: Ownership
  /** Another instance goes first, so this is no attempt to record. */
  readonly follows?: boolean
  readonly running?: PrefixSnapshot | undefined
  /** The attempt continues one whose program is ready. */
  readonly isReady?: boolean
}
