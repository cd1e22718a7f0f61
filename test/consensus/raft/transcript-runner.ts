import {
  type Configuration,
  type ConfigurationChange,
  configurationOf,
  decodeChange,
  type Entry,
  type HardState,
  type LogPosition,
  type MemberChange,
  type MemberId,
  type MemberProgress,
  type Message,
  type Ready,
} from '../../../src/consensus/raft/index.js'
import { Cluster, type TestMember, type Write } from './cluster.js'

type Command = (words: readonly string[]) => void

/** Runs the commands of a transcript and describes what happens. `transcripts/README.md` lists the commands. */
export class TranscriptRunner {
  #cluster = new Cluster()
  #lines: string[] = []
  readonly #commands: Readonly<Record<string, Command>> = {
    cluster: (words) => this.#build(words),
    member: ([id = '', ...words]) => this.#add(BigInt(id), words),
    campaign: ([id = '']) => this.#of(id).raft.campaign(),
    tick: ([id = '', times = '1']) => {
      for (let tick = 0; tick < Number(times); tick++) this.#of(id).raft.tick()
    },
    propose: ([id = '', ...data]) => this.#propose(this.#of(id), data),
    change: ([id = '', ...words]) => {
      const { outcome } = this.#of(id).raft.proposeConfigurationChange(parseChange(words))
      this.#say(BigInt(id), outcome === 'accepted' ? 'accepts the change' : `refuses: ${outcome}`)
    },
    forget: ([id = '']) => this.#of(id).raft.forgetLeader(),
    down: ([id = '', peer = '']) => {
      const rank = this.#of(id).raft.reportDown(BigInt(peer))
      this.#say(BigInt(id), rank === undefined ? 'will not campaign' : `has turn ${rank}`)
    },
    'apply-later': ([id = '']) => {
      this.#of(id).appliesByHand = true
    },
    apply: ([id = '']) => this.#of(id).apply(),
    transfer: ([id = '', to = '']) => {
      const result = this.#of(id).raft.transferLeadership(BigInt(to))
      if (result !== 'started') this.#say(BigInt(id), `transfers nothing: ${result}`)
    },
    read: ([id = '', requestId = '']) => this.#read(this.#of(id), Number(requestId)),
    ready: ([id = '']) => this.#ready(this.#of(id), true),
    persist: ([id = '']) => this.#persist(this.#of(id)),
    deliver: (words) => {
      for (const message of this.#pick(words)) this.#deliver(message)
    },
    drop: (words) => {
      for (const message of this.#pick(words))
        this.#say(message.from, `loses ${describeMessage(message)}`)
    },
    send: ([id = '', ...words]) => this.#cluster.deliver(parseMessage(BigInt(id), words)),
    settle: (ids) => this.#settle(ids.map(BigInt)),
    snapshot: ([id = '', to = '', index]) => {
      const member = this.#of(id)
      member.raft.sendSnapshot(
        BigInt(to),
        member.snapshot(index === undefined ? undefined : Number(index)),
      )
    },
    'report-snapshot': ([id = '', to = '', how]) => {
      this.#of(id).raft.reportSnapshot(BigInt(to), how === 'arrived')
    },
    progress: ([id = '']) => {
      for (const row of this.#of(id).raft.progress()) this.#say(BigInt(id), describeProgress(row))
    },
    compact: ([id = '', index = '']) => this.#of(id).compact(Number(index)),
    restart: ([id = '', applied = '0']) => {
      this.#cluster.restart(this.#of(id), Number(applied))
      this.#status(this.#of(id))
    },
    status: (ids) => {
      for (const member of this.#chosen(ids.map(BigInt))) this.#status(member)
    },
    log: (ids) => {
      for (const member of this.#chosen(ids.map(BigInt))) {
        this.#say(member.id, `holds ${describeEntries(member.log)}`)
      }
    },
  }

  /** Runs one command and returns its output lines. */
  perform(line: string): string[] {
    if (line.startsWith('quietly ')) {
      this.perform(line.slice('quietly '.length))
      return []
    }
    const [name = '', ...words] = line.split(/\s+/)
    const command = this.#commands[name]
    if (command === undefined) throw new Error(`unknown command: ${line}`)
    this.#lines = []
    command(words)
    return this.#lines
  }

  #say(id: MemberId, text: string): void {
    this.#lines.push(`${id} ${text}`)
  }

  #of(id: string): TestMember {
    return this.#cluster.member(BigInt(id))
  }

  #chosen(ids: readonly MemberId[]): TestMember[] {
    const members = [...this.#cluster.members.values()]
    return ids.length === 0 ? members : members.filter((member) => ids.includes(member.id))
  }

  #build(ids: readonly string[]): void {
    this.#cluster = new Cluster()
    const options = ids.filter((word) => !/^\d/.test(word))
    const numbers = ids.filter((word) => /^\d/.test(word))
    for (const id of numbers) this.#add(BigInt(id), [`voters=${numbers.join(',')}`, ...options])
  }

  /** Election timeouts are 10 ticks for member 1, 11 for member 2, and so on. */
  #add(id: MemberId, words: readonly string[]): void {
    const settings = new Map(words.map((word) => word.split('=') as [string, string]))
    const numbers = (name: string) => (settings.get(name) ?? '').split(',').filter(Boolean)
    const terms = numbers('log').map(Number)
    const limits = {
      ...limitOf('maxAppendBytes', settings.get('append-limit')),
      ...limitOf('maxAppendsInFlight', settings.get('appends-in-flight')),
      ...limitOf('maxBytesInFlight', settings.get('bytes-in-flight')),
      ...limitOf('maxUncommittedBytes', settings.get('uncommitted-limit')),
      ...limitOf('maxCommittedBytes', settings.get('committed-limit')),
    }
    const configuration: Configuration = {
      ...configurationOf(numbers('voters').map(BigInt)),
      learners: numbers('learners').map(BigInt),
    }
    this.#cluster.add({
      id,
      configuration,
      random: { below: (bound) => Number(id - 1n) % bound },
      hardState: {
        term: Number(settings.get('term') ?? 0),
        vote: BigInt(settings.get('vote') ?? 0),
        commit: Number(settings.get('commit') ?? 0),
      },
      entries: terms.map((term, at) => storedEntry(at + 1, term)),
      limits,
      preVote: words.includes('prevote'),
      checkQuorum: words.includes('checkquorum'),
      validateChanges: !words.includes('unchecked'),
    })
  }

  #propose(member: TestMember, data: readonly string[]): void {
    const result = member.raft.propose(data.map((text) => ({ data: Buffer.from(text) })))
    if (result.outcome !== 'accepted') this.#say(member.id, `refuses: ${result.outcome}`)
    else this.#say(member.id, `accepts from ${result.firstIndex}@${result.term} on`)
  }

  #read(member: TestMember, requestId: number): void {
    this.#cluster.safety.readRequested(requestId)
    if (!member.raft.readIndex(requestId)) this.#say(member.id, `refuses read ${requestId}`)
  }

  #ready(member: TestMember, announce: boolean): void {
    if (!member.raft.hasReady()) {
      this.#say(member.id, 'has nothing to do')
      return
    }
    const before = member.writes.length
    const ready = this.#cluster.takeReady(member)
    this.#tellRole(member, ready)
    for (const message of ready.messages) this.#say(member.id, `sends ${describeMessage(message)}`)
    const write = member.writes[before]
    const description = write === undefined ? '' : describeWrite(write)
    if (description !== '') {
      this.#say(member.id, `stores ${description}${ready.mustSync ? '' : ' (no sync)'}`)
    }
    if (ready.snapshot !== undefined) {
      this.#say(member.id, `has ${describeConfiguration(member.raft.configuration)}`)
    }
    if (announce) {
      for (const message of ready.messagesAfterPersist) {
        this.#say(member.id, `holds back ${describeMessage(message)}`)
      }
    }
    if (ready.committedEntries.length > 0) {
      const verb = member.appliesByHand ? 'is to apply' : 'applies'
      this.#say(member.id, `${verb} ${describeEntries(ready.committedEntries)}`)
      if (!member.appliesByHand && ready.committedEntries.some(isChange)) {
        this.#say(member.id, `has ${describeConfiguration(member.raft.configuration)}`)
      }
    }
    for (const read of ready.readStates) {
      this.#say(member.id, `may answer read ${read.requestId} at ${read.index}`)
    }
    for (const id of ready.snapshotTargets) {
      this.#say(member.id, `wants a snapshot for ${id}`)
      if (!announce) member.raft.sendSnapshot(id, member.snapshot())
    }
  }

  #tellRole(member: TestMember, { softState }: Ready): void {
    if (softState === undefined) return
    const { term } = member.raft.status()
    const { role, leaderId } = softState
    const leader = leaderId === 0n ? 'nobody' : leaderId
    const verb = { follower: `follows ${leader}`, learner: `learns from ${leader}` }[String(role)]
    this.#say(member.id, `${verb ?? `is ${role}`} in term ${term}`)
  }

  #persist(member: TestMember): void {
    if (member.writes.length === 0) throw new Error(`${member.id} has no write under way`)
    for (const message of this.#cluster.persist(member)) {
      this.#say(member.id, `sends ${describeMessage(message)}`)
    }
  }

  #deliver(message: Message): void {
    this.#say(message.to, `receives ${message.type} of ${message.from}`)
    this.#cluster.deliver(message)
  }

  /** Takes messages off the network: those on routes like `1->2`, `1->*` or `*->2`, or all when no route is given. */
  #pick(routes: readonly string[]): Message[] {
    const chosen = (message: Message) =>
      routes.length === 0 ||
      routes.some((route) => {
        const [from, to] = route.split('->')
        return (
          [String(message.from), '*'].includes(from ?? '') &&
          [String(message.to), '*'].includes(to ?? '')
        )
      })
    const picked = this.#cluster.network.filter(chosen)
    this.#cluster.network = this.#cluster.network.filter((message) => !chosen(message))
    return picked
  }

  /** Processes writes and messages for the given members (default all) until they are idle. */
  #settle(ids: readonly MemberId[]): void {
    const members = this.#chosen(ids)
    const among = members.map((member) => member.id)
    for (let round = 0; round < 100; round++) {
      for (const member of members) this.#work(member)
      const inside = this.#cluster.network.filter(
        ({ from, to }) => among.includes(from) && among.includes(to),
      )
      if (inside.length === 0) return
      this.#cluster.network = this.#cluster.network.filter((message) => !inside.includes(message))
      for (const message of inside) this.#cluster.deliver(message)
    }
    throw new Error('never settles')
  }

  #work(member: TestMember): void {
    for (let turn = 0; member.raft.hasReady() || member.writes.length > 0; turn++) {
      if (turn === 100) throw new Error('never settles')
      if (member.raft.hasReady()) this.#ready(member, false)
      while (member.writes.length > 0) this.#persist(member)
    }
  }

  #status(member: TestMember): void {
    const { term, role, leaderId, commit, applied, lastIndex } = member.raft.status()
    const leader = leaderId === 0n ? 'none' : leaderId
    this.#say(
      member.id,
      `${role}, term ${term}, leader ${leader}, commit ${commit}, applied ${applied}, last ${lastIndex}; ` +
        `disk: ${describePosition(member.disk.entries.at(-1) ?? member.disk.previous)}, ` +
        describeHardState(member.disk.hardState),
    )
  }
}

function isChange({ kind }: Entry): boolean {
  return kind === 'configuration'
}

function limitOf(name: string, value: string | undefined): Record<string, number> {
  return value === undefined ? {} : { [name]: Number(value) }
}

/**
 * Creates an entry for a transcript's initial log. Entry 3 of term 2 holds `c2`, so all entries are
 * distinct.
 */
function storedEntry(index: number, term: number): Entry {
  const letter = String.fromCharCode('a'.charCodeAt(0) + index - 1)
  return { index, term, kind: 'normal', data: Buffer.from(`${letter}${term}`) }
}

/**
 * Parses changes like `add 4 learn 5 remove 1`, optionally prefixed with `joint` or `explicit`, or
 * `leave`.
 */
function parseChange(words: readonly string[]): ConfigurationChange {
  const kinds = { add: 'add-voter', learn: 'add-learner', remove: 'remove' } as const
  const [first = ''] = words
  const transition = first === 'joint' || first === 'explicit' ? first : 'auto'
  const changes: MemberChange[] = []
  for (const [at, word] of words.entries()) {
    if (word === 'add' || word === 'learn' || word === 'remove') {
      changes.push({ kind: kinds[word], id: BigInt(words[at + 1] ?? 0) })
    }
  }
  return { changes, transition, context: new Uint8Array() }
}

/**
 * Reads messages like `append from=2 term=3 after=1@1 entries=2@3,3@3 commit=1`, `heartbeat from=2 term=3 commit=1` or
 * `snapshot from=2 term=3 at=9@2`.
 */
function parseMessage(to: MemberId, [type, ...words]: readonly string[]): Message {
  const settings = new Map(words.map((word) => word.split('=') as [string, string]))
  const number = (name: string) => Number(settings.get(name) ?? 0)
  const from = BigInt(settings.get('from') ?? 0)
  const address = { from, to, term: number('term') }
  const place = (text: string) => {
    const [index = 0, term = 0] = text.split('@').map(Number)
    return { index, term }
  }
  if (type === 'append') {
    const after = place(settings.get('after') ?? '0@0')
    const places = (settings.get('entries') ?? '').split(',').filter(Boolean).map(place)
    return {
      ...address,
      type: 'append-request',
      previousIndex: after.index,
      previousTerm: after.term,
      entries: places.map(({ index, term }) => storedEntry(index, term)),
      commit: number('commit'),
    }
  }
  if (type === 'heartbeat') {
    const readRound = number('round')
    return { ...address, type: 'heartbeat-request', commit: number('commit'), readRound }
  }
  if (type === 'vote') {
    const last = place(settings.get('last') ?? '0@0')
    return {
      ...address,
      type: 'vote-request',
      lastIndex: last.index,
      lastTerm: last.term,
      transfer: settings.has('transfer'),
    }
  }
  if (type === 'prevote') {
    const last = place(settings.get('last') ?? '0@0')
    return { ...address, type: 'pre-vote-request', lastIndex: last.index, lastTerm: last.term }
  }
  if (type === 'timeout') return { ...address, type: 'timeout-now' }
  if (type === 'matches') {
    const index = number('index')
    return { ...address, type: 'append-response', index, reject: false, hintIndex: 0, hintTerm: 0 }
  }
  if (type === 'snapshot') {
    const configuration = configurationOf([1n, 2n, 3n])
    const snapshot = { ...place(settings.get('at') ?? ''), configuration }
    return { ...address, type: 'snapshot-request', snapshot }
  }
  throw new Error(`unknown message: ${type}`)
}

/** `3@2`: index 3, term 2. */
function describePosition({ index, term }: LogPosition): string {
  return `${index}@${term}`
}

function describeEntry(entry: Entry): string {
  if (entry.kind === 'configuration') {
    return `${describePosition(entry)} [${describeChange(decodeChange(entry.data))}]`
  }
  const text = Buffer.from(entry.data).toString()
  return text === '' ? describePosition(entry) : `${describePosition(entry)} ${text}`
}

function describeChange({ changes, transition }: ConfigurationChange): string {
  if (changes.length === 0) return 'leave'
  const words = changes.map(({ kind, id }) => `${kind} ${id}`).join(', ')
  return transition === 'auto' ? words : `${transition} ${words}`
}

function describeConfiguration(configuration: Configuration): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration
  const parts = [`voters ${voters.join(' ')}`]
  if (votersOutgoing.length > 0) parts.push(`outgoing ${votersOutgoing.join(' ')}`)
  if (learners.length > 0) parts.push(`learners ${learners.join(' ')}`)
  if (learnersNext.length > 0) parts.push(`next learners ${learnersNext.join(' ')}`)
  if (autoLeave) parts.push('leaving by itself')
  return parts.join(', ')
}

function describeEntries(entries: readonly Entry[]): string {
  return entries.length === 0 ? 'nothing' : entries.map(describeEntry).join(', ')
}

function describeHardState({ term, vote, commit }: HardState): string {
  return `term ${term}, vote ${vote === 0n ? 'none' : vote}, commit ${commit}`
}

function describeWrite({ snapshot, entries, hardState }: Write): string {
  const parts: string[] = []
  if (snapshot !== undefined) parts.push(`snapshot ${describePosition(snapshot)}`)
  if (entries.length > 0) parts.push(describeEntries(entries))
  if (hardState !== undefined) parts.push(describeHardState(hardState))
  return parts.join('; ')
}

function describeProgress({ id, state, match, next, appendsInFlight }: MemberProgress): string {
  return `knows of ${id}: ${state}, match ${match}, next ${next}, in flight ${appendsInFlight}`
}

function describeMessage(message: Message): string {
  const content = describeContent(message)
  return `${message.type} to ${message.to}: term ${message.term}${content === '' ? '' : `, ${content}`}`
}

function describeContent(message: Message): string {
  switch (message.type) {
    case 'vote-request':
      return `last ${message.lastIndex}@${message.lastTerm}${message.transfer ? ', transfer' : ''}`
    case 'pre-vote-request':
      return `last ${message.lastIndex}@${message.lastTerm}`
    case 'vote-response':
    case 'pre-vote-response':
      return message.reject ? 'refused' : 'granted'
    case 'append-request': {
      const { previousIndex, previousTerm, entries, commit } = message
      return `after ${previousIndex}@${previousTerm} ${describeEntries(entries)}; commit ${commit}`
    }
    case 'append-response':
      if (!message.reject) return `matches to ${message.index}`
      return `refused after ${message.index}, look at ${message.hintIndex}@${message.hintTerm}`
    case 'heartbeat-request':
      return `commit ${message.commit}${describeRound(message.readRound)}`
    case 'heartbeat-response':
      return `alive${describeRound(message.readRound)}`
    case 'timeout-now':
      return ''
    case 'snapshot-request':
      return `snapshot ${describePosition(message.snapshot)}`
  }
}

function describeRound(readRound: number): string {
  return readRound === 0 ? '' : `, round ${readRound}`
}
