import { types } from 'node:util'
import { asProgram, program } from '../base/caller.js'
import type { MetastoreError } from '../base/errors/errors.js'
import type { ProcessRef } from '../base/time/process-ref.js'
import { queueMicrotask } from '../base/time/timers.js'
import { type CallerOptions, type ProgramStore, type Step, wrapStore } from '../store/index.js'
import type { MembersOptions } from '../store/store.js'
import type { WatchSink, WatchStream } from '../store/watch/index.js'
import { watchCreateRequestFields } from '../wire/generated/request-fields.js'
import type { WatchResponse } from '../wire/index.js'
import { ArgumentReader, type CheckedOptions } from './argument-reader.js'
import type { EmbeddedStore, EmbeddedWatchStream } from './embedded-store.js'

export interface CheckedStoreOptions {
  /** Maximum request size, the same as for network requests. */
  readonly maxRequestBytes: number
  /** Called when a sink throws, after its stream has been closed. */
  readonly onSinkFailure: (error: unknown) => void
  /** Keeps the process alive while a request is pending. */
  readonly processRef: ProcessRef
}

/**
 * Returns `server.store`, which validates and copies its arguments. Network requests skip this,
 * because decoding already guarantees their types.
 */
export function checkedStore(store: ProgramStore, options: CheckedStoreOptions): EmbeddedStore {
  const checked = wrapStore(store, [checkStep(options)]) as EmbeddedStore
  return { ...checked, close: () => options.processRef.during(store.close()) }
}

function checkStep({ maxRequestBytes, onSinkFailure, processRef }: CheckedStoreOptions): Step {
  const readerFor = (name: string) => new ArgumentReader(name, maxRequestBytes)
  return ({ name, takes, isStream }, next) => {
    if (takes === 'sink') {
      const open = (sink: WatchSink) => next(sink, asProgram) as WatchStream
      return (sink) =>
        checkedWatchStream(
          new AsyncSink(readerFor(name).sink(sink), open, onSinkFailure),
          readerFor,
        )
    }
    const flags = takes === 'linearizable' || takes === 'allowStale' ? [takes] : []
    const optionsAt = takes === 'nothing' || flags.length > 0 ? 0 : 1
    /** Returns the arguments that come before the options. */
    const readRequest = (reader: ArgumentReader, [request]: readonly unknown[]) => {
      if (typeof takes === 'object') return [reader.message(request, takes)]
      return takes === 'targetId' ? [reader.id(takes, request)] : []
    }
    if (isStream) {
      return (...args) => {
        const reader = readerFor(name)
        const request = runNow(() => readRequest(reader, args))
        return stream(
          () => reader.options(args[optionsAt], flags),
          (options) => next(...request(), options) as AsyncIterable<unknown>,
        )
      }
    }
    const call = async (args: readonly unknown[]) => {
      const reader = readerFor(name)
      const request = readRequest(reader, args)
      const checked = reader.options(args[optionsAt], flags)
      return withOptions(checked, (options) => next(...request, options))
    }
    return (...args) => processRef.during(call(args))
  }
}

/** Calls `open` on the first iteration, and releases the caller's signal when iteration stops. */
async function* stream<Response>(
  options: () => CheckedOptions,
  open: (options: CallerOptions) => AsyncIterable<Response>,
): AsyncGenerator<Response, void> {
  const { values, signal } = options()
  try {
    yield* open({ ...values, ...(signal && { signal: signal.source }), caller: program })
  } finally {
    signal?.release()
  }
}

/** Calls `run` immediately and returns a function that returns its result or rethrows its error. */
function runNow<Result>(run: () => Result): () => Result {
  try {
    const result = run()
    return () => result
  } catch (error) {
    return () => {
      throw error
    }
  }
}

/** Calls `run` as the embedding program, then releases the caller's signal. */
async function withOptions(
  { values, signal }: CheckedOptions,
  run: (options: MembersOptions & CallerOptions) => unknown,
): Promise<unknown> {
  if (signal === undefined) return run({ ...values, caller: program })
  try {
    return await run({ ...values, signal: signal.source, caller: program })
  } finally {
    signal.release()
  }
}

/**
 * Delivers responses to the caller's sink in a separate microtask, so the sink can safely call back
 * into the store, and an exception closes only its own stream.
 */
class AsyncSink implements WatchSink {
  readonly stream: WatchStream
  readonly #sink: WatchSink
  readonly #onFailure: (error: unknown) => void
  /**
   * Responses for the next microtask. The queue stays short, because {@link send} applies
   * backpressure.
   */
  #queue: WatchResponse[] = []
  #isDelivering = false
  #isSinkFull = false
  /** Whether the server is waiting for {@link WatchStream.drained}. */
  #isServerWaiting = false
  /** The error that closed the stream, until it is delivered to the sink. */
  #endError: MetastoreError | undefined

  constructor(
    sink: WatchSink,
    open: (sink: WatchSink) => WatchStream,
    onFailure: (error: unknown) => void,
  ) {
    this.#sink = sink
    this.#onFailure = onFailure
    this.stream = open(this)
  }

  send(response: WatchResponse): boolean {
    this.#queue.push(response)
    this.#deliverSoon()
    if (this.#isSinkFull) this.#isServerWaiting = true
    return !this.#isSinkFull
  }

  /**
   * Flushes the queue, even to a full sink, and then delivers the error, because {@link drained}
   * will not be called again.
   */
  ended(error: MetastoreError): void {
    this.#endError = error
    this.drained()
  }

  drained(): void {
    this.#isSinkFull = false
    this.#deliverSoon()
  }

  close(): void {
    this.#queue = []
    this.#endError = undefined
    this.stream.close()
  }

  #deliverSoon(): void {
    if (this.#isDelivering || this.#isSinkFull) return
    this.#isDelivering = true
    queueMicrotask(() => {
      this.#deliver()
      this.#isDelivering = false
      if (this.#isSinkFull || !this.#isServerWaiting) return
      this.#isServerWaiting = false
      this.stream.drained()
    })
  }

  #deliver(): void {
    try {
      while (!this.#isSinkFull || this.#endError !== undefined) {
        const response = this.#queue.shift()
        if (response === undefined) break
        this.#isSinkFull = this.#catchLater(this.#sink.send(response)) === false
      }
      const error = this.#endError
      this.#endError = undefined
      if (error !== undefined) this.#catchLater(this.#sink.ended?.(error))
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Handles the rejection of an async sink method. */
  #catchLater(result: unknown): unknown {
    if (types.isPromise(result)) result.catch(this.#fail)
    return result
  }

  readonly #fail = (error: unknown): void => {
    this.close()
    this.#onFailure(error)
  }
}

/** A watch stream that validates its arguments. */
function checkedWatchStream(
  sink: AsyncSink,
  readerFor: (method: string) => ArgumentReader,
): EmbeddedWatchStream {
  const { stream } = sink
  return {
    create: (request) =>
      stream.create(readerFor('watch.create').message(request, watchCreateRequestFields)),
    cancel: (watchId) => stream.cancel(readerFor('watch.cancel').id('watchId', watchId)),
    requestProgress: () => stream.requestProgress(),
    drained: () => sink.drained(),
    close: () => sink.close(),
  }
}
