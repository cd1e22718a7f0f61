import { asBuffer } from '../../../src/base/encoding/bytes.js'
import type { AppliedEntry } from '../../../src/consensus/driver/index.js'
import { Command, rollbackOf } from '../../../src/wire/index.js'
import { emptyState, execute, type ModelResult, type ModelState } from './model.js'
import type { ModelEvent, ModelRange } from './model-values.js'
import { UserPermissions } from './permissions.js'
import { tagOf } from './tags.js'
import { assert } from './violation.js'

interface Page {
  readonly term: number
  readonly payload: Buffer
}

/** Returns a command's result under the prefix rules, given its result without them. */
export type Judge = (command: Command, before: ModelState, free: ModelResult) => ModelResult

/** These rejections have no effect, and the write is resent. */
const resent = new Set([
  // By the member, if users or roles changed while it was in flight.
  'auth-revision-old',
  // By the client, if authentication was enabled in the meantime.
  'user-name-empty',
  // By the member, after it has validated the write again.
  'schema-conflict',
])

function isResent(command: Command, answer: string): boolean {
  // By the member, so that it may use the quota's margin.
  const getsMargin = rollbackOf(command) !== undefined && !command.header?.quotaMargin
  return resent.has(answer) || (getsMargin && answer === 'prefix-quota-exceeded')
}

/** A logged command and its result according to the model. */
export interface AppliedCommand {
  readonly index: number
  readonly atMs: number
  readonly command: Command
  readonly answer: string
  /** The revision after the command. */
  readonly revision: number
  readonly wrote: boolean
}

/**
 * The cluster's canonical history: each entry as first applied by any member, and the expected
 * state at each revision.
 */
export class AppliedLog {
  /** Indexed by revision. */
  readonly states: ModelState[] = []
  readonly events: (readonly ModelEvent[])[] = []
  readonly commands: AppliedCommand[] = []
  /** Applied commands, keyed by operation tag. */
  readonly byTag = new Map<string, AppliedCommand>()
  state: ModelState = emptyState
  /** The entries, from index 1. */
  readonly pages: Page[] = []
  /** Indexed by log index. The first element is the state before any entry. */
  readonly moments: ModelState[] = [emptyState]
  /** Maps each revision to the index of the entry that created it. */
  readonly indexes: number[] = []

  constructor(
    private readonly nowMs: () => number,
    private readonly onCommand: (applied: AppliedCommand, before: ModelState) => void,
  ) {
    this.states[emptyState.revision] = emptyState
  }

  /** The highest index applied by any member. */
  get lastIndex(): number {
    return this.pages.length
  }

  /** Records that a member passed an entry to its state machine. */
  applied(member: bigint, { index, term, payload }: AppliedEntry, judge?: Judge): void {
    const known = this.pages[index - 1]
    if (known !== undefined) {
      const same = known.term === term && known.payload.equals(payload)
      assert(same, `${member} applied a conflicting entry at index ${index}`)
      return
    }
    assert(index === this.pages.length + 1, `${member} applied index ${index} out of order`)
    this.pages.push({ term, payload: Buffer.from(payload) })
    if (payload.length > 0) this.write(index, Command.decode(asBuffer(payload)), judge)
    this.moments.push(this.state)
  }

  /**
   * Whether the user could read the range at any point since `index`. If `revision` is given, only
   * while it was current.
   */
  mightRead(user: string, asked: ModelRange, index: number, revision?: number): boolean {
    for (let at = index; at < this.moments.length; at++) {
      const moment = this.moments[at] as ModelState
      const counts = revision === undefined || moment.revision === revision
      if (counts && mayRead(moment, user, asked)) return true
    }
    return false
  }

  /** Whether the user lacked read permission for the range at any point since `index`. */
  mightBeRefused(user: string, asked: ModelRange, index: number): boolean {
    return this.moments.slice(index).some((moment) => !mayRead(moment, user, asked))
  }

  /** Whether the user did not exist at `index`, or at some time after it. */
  mightBeRemoved(user: string, index: number): boolean {
    return this.moments.slice(index).some(({ rules }) => !rules.users.has(user))
  }

  mayReadNow(user: string, asked: ModelRange): boolean {
    return mayRead(this.state, user, asked)
  }

  /** Whether the user could read the range when `revision` was created, or later. */
  mightHearOf(revision: number, user: string, asked: ModelRange): boolean {
    return this.mightRead(user, asked, this.indexes[revision] ?? 0)
  }

  private write(index: number, command: Command, judge: Judge | undefined): void {
    const before = this.state
    const free = execute(before, command)
    const { state, answer, events } = judge?.(command, before, free) ?? free
    this.state = state
    const { revision } = state
    const wrote = revision > before.revision
    if (wrote) {
      this.events[revision] = events
      this.indexes[revision] = index
    }
    this.states[revision] = state
    const applied = { index, atMs: this.nowMs(), command, answer, revision, wrote }
    this.commands.push(applied)
    const tag = tagOf(command)
    if (tag !== undefined && !isResent(command, answer)) {
      const earlier = this.byTag.get(tag)
      const once = earlier === undefined
      assert(once, `operation ${tag} was applied twice, at ${earlier?.index} and ${index}`)
      this.byTag.set(tag, applied)
    }
    this.onCommand(applied, before)
  }
}

function mayRead({ rules }: ModelState, user: string, asked: ModelRange): boolean {
  return new UserPermissions(rules, user, () => []).mayRead(asked)
}
