import {
  configurationOf,
  defaultRaftLimits,
  type Entry,
  initialHardState,
  type Message,
  Raft,
  type RaftOptions,
} from '../../src/consensus/raft/index.js'
import { seededRandom } from './seeded-random.js'

/** Returns options for member 1n as the only voter of a new group, overridden by `changes`. */
export function raftOptions(changes: Partial<RaftOptions> = {}): RaftOptions {
  return {
    id: 1n,
    electionTicks: 10,
    heartbeatTicks: 1,
    random: seededRandom(1),
    configuration: configurationOf([1n]),
    hardState: initialHardState,
    log: { previous: { index: 0, term: 0 }, entries: [] },
    applied: 0,
    limits: defaultRaftLimits,
    ...changes,
  }
}

/**
 * Drives the core until it is idle. Returns the applied entries, and appends outgoing messages to
 * `sent`.
 */
export function work(raft: Raft, sent: Message[] = []): Entry[] {
  const applied: Entry[] = []
  while (raft.hasReady()) {
    const ready = raft.ready()
    sent.push(...ready.messages)
    for (const message of ready.messagesAfterPersist) {
      if (message.to === 1n) raft.step(message)
      else sent.push(message)
    }
    const last = ready.entries.at(-1)
    if (last !== undefined) raft.persisted(last.index, last.term)
    for (const entry of ready.committedEntries) applied.push(entry)
    const end = ready.committedEntries.at(-1)
    if (end !== undefined) raft.applied(end.index)
  }
  return applied
}

/** Returns a member that has campaigned, which makes it the leader if it is the only voter. */
export function leader(changes: Partial<RaftOptions> = {}): Raft {
  const raft = new Raft(raftOptions(changes))
  raft.campaign()
  work(raft)
  return raft
}
