import { asBuffer } from '../../../src/base/bytes.js'
import type { AppliedEntry } from '../../../src/node/index.js'
import { Command } from '../../../src/wire/index.js'
import { emptyState, execute, type ModelState } from './model.js'
import type { ModelEvent, ModelRange } from './model-values.js'
import { Rights, type Rules } from './permissions.js'
import { tagOf } from './tags.js'
import { assert } from './violation.js'

interface Page {
  readonly term: number
  readonly payload: Buffer
}

/** A command of the log and what the model makes of it. */
export interface AppliedCommand {
  readonly index: number
  readonly atMs: number
  readonly command: Command
  readonly answer: string
  /** The revision behind it. */
  readonly revision: number
  readonly wrote: boolean
}

/** How things stood behind an entry. */
interface Moment {
  readonly revision: number
  readonly rules: Rules
}

/**
 * The one history of a cluster: every entry as it was first applied anywhere, and what a store that is
 * right holds behind each revision.
 */
export class AppliedLog {
  /** By revision. */
  readonly states: ModelState[] = []
  readonly events: (readonly ModelEvent[])[] = []
  readonly commands: AppliedCommand[] = []
  /** Deeds by the operation they carry out. */
  readonly byTag = new Map<string, AppliedCommand>()
  state: ModelState = emptyState
  private readonly pages: Page[] = []
  /** By index; the first one is before all entries. */
  private readonly moments: Moment[] = [emptyState]
  /** By revision: the entry that made it. */
  private readonly indexes: number[] = []

  constructor(
    private readonly nowMs: () => number,
    private readonly onCommand: (applied: AppliedCommand, before: ModelState) => void,
  ) {
    this.states[emptyState.revision] = emptyState
  }

  /** The last index that was applied anywhere. */
  get lastIndex(): number {
    return this.pages.length
  }

  /** A member hands an entry to its state machine. */
  applied(member: bigint, { index, term, payload }: AppliedEntry): void {
    const known = this.pages[index - 1]
    if (known !== undefined) {
      const same = known.term === term && known.payload.equals(payload)
      assert(same, `${member} applies another entry than others at ${index}`)
      return
    }
    assert(index === this.pages.length + 1, `${member} applies ${index} ahead of all before it`)
    this.pages.push({ term, payload: Buffer.from(payload) })
    if (payload.length > 0) this.write(index, Command.decode(asBuffer(payload)))
    this.moments.push(this.state)
  }

  /** Whether a user might read a range at some moment from `index` on; with a `revision`: while that was the last. */
  mightRead(user: string, asked: ModelRange, index: number, revision?: number): boolean {
    for (let at = index; at < this.moments.length; at++) {
      const moment = this.moments[at] as Moment
      const counts = revision === undefined || moment.revision === revision
      if (counts && mayRead(moment, user, asked)) return true
    }
    return false
  }

  /** Whether there was a moment from `index` on at which a user might not read a range. */
  mightBeRefused(user: string, asked: ModelRange, index: number): boolean {
    return this.moments.slice(index).some((moment) => !mayRead(moment, user, asked))
  }

  mayReadNow(user: string, asked: ModelRange): boolean {
    return mayRead(this.state, user, asked)
  }

  /** Whether a user might read a range when a revision was made, or later. */
  mightHearOf(revision: number, user: string, asked: ModelRange): boolean {
    return this.mightRead(user, asked, this.indexes[revision] ?? 0)
  }

  private write(index: number, command: Command): void {
    const before = this.state
    const { state, answer, events } = execute(before, command)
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
    // These rejections have no effect, and the write is sent again: by the member if users or roles changed on its way,
    // by the client if authentication was enabled meanwhile.
    if (tag !== undefined && answer !== 'auth-revision-old' && answer !== 'user-name-empty') {
      const earlier = this.byTag.get(tag)
      const once = earlier === undefined
      assert(once, `operation ${tag} takes place twice, at ${earlier?.index} and ${index}`)
      this.byTag.set(tag, applied)
    }
    this.onCommand(applied, before)
  }
}

function mayRead({ rules }: Moment, user: string, asked: ModelRange): boolean {
  return new Rights(rules, user, () => []).mayRead(asked)
}
