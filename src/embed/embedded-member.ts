import { invariant } from '../base/errors/errors.js'
import type { ProcessRef } from '../base/time/process-ref.js'
import type { MemberConfiguration } from '../member/configuration/index.js'
import type { FullEnvironment } from '../member/extras.js'
import { Member, mayRejoinAfter } from '../member/member.js'
import type { ProgramStore } from '../store/index.js'

/** The member of an embedded server, and its successors if it has to rejoin its cluster. */
export class EmbeddedMember {
  /** Resolves once the first member serves. */
  readonly started: Promise<void>
  /** Resolves once the last member is closed. */
  readonly stopped: Promise<void>
  /** Updated in place, because a successor on port 0 gets another port. */
  readonly endpoints: string[] = []
  readonly #stop = new AbortController()
  readonly #environment: FullEnvironment
  #current: Member | undefined
  /** Resolves when the member must close, with the failure if it is to rejoin. */
  #turn = Promise.withResolvers<Error | undefined>()

  /** `environment.onFatal` is called only for a failure that no successor overcomes. */
  constructor(
    configuration: MemberConfiguration,
    environment: FullEnvironment,
    processRef: ProcessRef,
  ) {
    this.#environment = environment
    const first = Promise.withResolvers<void>()
    const onFatal = (error: Error) => {
      const rejoins = mayRejoinAfter(error, configuration)
      this.#turn.resolve(rejoins ? error : undefined)
      if (!rejoins) environment.onFatal(error)
    }
    const { signal } = this.#stop
    const running = Member.run(
      configuration,
      { ...environment, signal, onFatal },
      async (member) => {
        this.#adopt(member)
        first.resolve()
        const failure = signal.aborted ? undefined : await this.#turn.promise
        this.#turn = Promise.withResolvers()
        await processRef.during(this.#closeAndLog(member))
        if (failure !== undefined) throw failure
      },
    )
    this.started = Promise.race([first.promise, running])
    this.stopped = running.catch((error: Error) => {
      if (this.#current !== undefined && !signal.aborted) environment.onFatal(error)
    })
  }

  get current(): Member {
    invariant(this.#current !== undefined, 'the member has started')
    return this.#current
  }

  /** Returns a store that passes each call to the current member. */
  followingStore(): ProgramStore {
    const history = following(() => this.current.programStore.history)
    return following(() => this.current.programStore, { history })
  }

  followingCalls(): Member['callStarter'] {
    const first = this.current.callStarter
    return first && following(() => this.current.callStarter ?? first)
  }

  /** Also cancels a rejoin. Idempotent. */
  async stop(how: 'close' | 'kill'): Promise<void> {
    this.#stop.abort()
    try {
      await this.current[how]()
    } finally {
      this.#turn.resolve(undefined)
      await this.stopped
    }
  }

  #adopt(member: Member): void {
    this.#current = member
    const endpoints = member.clientUrls.map((url) => url.replace('http://', ''))
    this.endpoints.splice(0, this.endpoints.length, ...endpoints)
  }

  #closeAndLog(member: Member): Promise<void> {
    const { logger } = this.#environment
    return member.close().catch((error) => logger.error('failed to shut down cleanly', { error }))
  }
}

/** Returns an object with the methods of whatever `target` returns, and the properties of `own`. */
function following<T extends object>(target: () => T, own: Partial<T> = {}): T {
  return new Proxy(own as T, {
    get(_, name) {
      if (name in own) return Reflect.get(own, name)
      const value: unknown = Reflect.get(target(), name)
      return typeof value === 'function' ? value.bind(target()) : value
    },
  })
}
