import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { changed, encodeChange } from '../../../src/consensus/raft/configuration-change.js'
import {
  type Configuration,
  type ConfigurationChange,
  configurationOf,
  decodeChange,
  defaultRaftLimits,
  type Entry,
  type Raft,
} from '../../../src/consensus/raft/index.js'
import { leader } from '../../support/single-raft-member.js'

type Kind = ConfigurationChange['changes'][number]['kind']

function change(
  changes: readonly (readonly [Kind, bigint])[],
  transition: ConfigurationChange['transition'] = 'auto',
): ConfigurationChange {
  return {
    changes: changes.map(([kind, id]) => ({ kind, id })),
    transition,
    context: Buffer.alloc(0),
  }
}

const three = configurationOf([1n, 2n, 3n])
const leave = change([])

describe('a single-member change', () => {
  it('takes effect immediately', () => {
    expect(changed(three, change([['add-voter', 4n]]))).toEqual(configurationOf([1n, 2n, 3n, 4n]))
    expect(changed(three, change([['remove', 2n]]))).toEqual(configurationOf([1n, 3n]))
  })

  it('promotes learners and demotes voters', () => {
    const learns: Configuration = { ...configurationOf([1n, 2n]), learners: [3n] }
    expect(changed(three, change([['add-learner', 3n]]))).toEqual(learns)
    expect(changed(learns, change([['add-voter', 3n]]))).toEqual(three)
    expect(changed(learns, change([['remove', 3n]]))).toEqual(configurationOf([1n, 2n]))
  })

  it('is a no-op when adding an existing voter or removing a non-member', () => {
    expect(new Set(changed(three, change([['add-voter', 2n]]))?.voters)).toEqual(
      new Set([1n, 2n, 3n]),
    )
    expect(changed(three, change([['remove', 9n]]))).toEqual(three)
  })

  it('cannot remove the last voter', () => {
    expect(changed(configurationOf([1n]), change([['remove', 1n]]))).toBeUndefined()
    expect(changed(configurationOf([1n]), change([['add-learner', 1n]]))).toBeUndefined()
  })
})

describe('joint consensus', () => {
  const replace = change([
    ['remove', 1n],
    ['add-voter', 4n],
  ])

  it('keeps the old voters until it ends', () => {
    const joint = changed(three, replace)
    expect(joint).toEqual({
      ...configurationOf([2n, 3n, 4n]),
      votersOutgoing: [1n, 2n, 3n],
      autoLeave: true,
    })
    expect(joint && changed(joint, leave)).toEqual(configurationOf([2n, 3n, 4n]))
  })

  it('is left automatically unless the transition is explicit', () => {
    const step = [['add-voter', 4n]] as const
    expect(changed(three, change(step, 'joint'))?.autoLeave).toBe(true)
    expect(changed(three, change(step, 'explicit'))?.autoLeave).toBe(false)
  })

  it('demotes an outgoing voter only on leaving', () => {
    const joint = changed(three, change([['add-learner', 3n]], 'explicit'))
    expect(joint).toMatchObject({ voters: [1n, 2n], learners: [], learnersNext: [3n] })
    expect(joint && changed(joint, leave)).toEqual({
      ...configurationOf([1n, 2n]),
      learners: [3n],
    })
  })

  it('cannot be entered twice or left before it is entered', () => {
    const joint = changed(three, replace)
    expect(joint && changed(joint, replace)).toBeUndefined()
    expect(changed(three, leave)).toBeUndefined()
  })
})

describe('change encoding', () => {
  const step = fc.record({
    kind: fc.constantFrom('add-voter', 'add-learner', 'remove'),
    id: fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
  })
  const anyChange = fc.record({
    changes: fc.array(step, { maxLength: 5 }),
    transition: fc.constantFrom('auto', 'joint', 'explicit'),
    context: fc.uint8Array({ maxLength: 20 }),
  })

  it('round-trips', async () => {
    await fc.assert(
      fc.property(anyChange, (written) => {
        const read = decodeChange(Buffer.from(encodeChange(written as ConfigurationChange)))
        expect({ ...read, context: [...read.context] }).toEqual({
          ...written,
          context: [...written.context],
        })
      }),
    )
  })

  it('throws on corrupt data instead of decoding another change', () => {
    const bytes = encodeChange(change([['add-voter', 4n]]))
    expect(() => decodeChange(bytes.subarray(0, 4))).toThrow('malformed configuration change')
    expect(() => decodeChange(bytes.subarray(0, bytes.length - 1))).toThrow(
      'malformed configuration change',
    )
    const unknownKind = Uint8Array.from(bytes)
    unknownKind[5] = 7
    expect(() => decodeChange(unknownKind)).toThrow('malformed configuration change')
    const unknownTransition = Uint8Array.from(bytes)
    unknownTransition[0] = 3
    expect(() => decodeChange(unknownTransition)).toThrow('malformed configuration change')
  })
})

function addVoter(id: bigint): ConfigurationChange {
  return {
    changes: [{ kind: 'add-voter', id }],
    transition: 'auto',
    context: new TextEncoder().encode('http://example'),
  }
}

/** Stores and commits the pending proposals, and returns them for the test to apply. */
function commit(raft: Raft): readonly Entry[] {
  const { entries } = raft.ready()
  const last = entries.at(-1)
  if (last !== undefined) raft.persisted(last.index, last.term)
  return raft.ready().committedEntries
}

describe('a proposed change', () => {
  it('reaches the application with its context and its attachment', () => {
    const raft = leader()
    const attachment = { waits: true }
    const accepted = { outcome: 'accepted', firstIndex: 2, term: 1 }
    expect(raft.proposeConfigurationChange(addVoter(2n), attachment)).toEqual(accepted)
    const [entry] = commit(raft)
    expect(entry).toMatchObject({ index: 2, kind: 'configuration' })
    expect(entry?.attachment).toBe(attachment)
    const change = decodeChange(Uint8Array.from(entry?.data ?? []))
    expect(change).toEqual(addVoter(2n))
  })

  it('takes effect when it is applied, and only once', () => {
    const raft = leader()
    raft.proposeConfigurationChange(addVoter(2n))
    const [entry] = commit(raft) as [Entry]
    expect(raft.configuration).toEqual(configurationOf([1n]))
    expect(raft.applyConfigurationChange(entry)).toEqual(configurationOf([1n, 2n]))
    const removal = { ...addVoter(2n), changes: [{ kind: 'remove', id: 2n }] } as const
    raft.applied(2)
    raft.proposeConfigurationChange(removal)
    raft.ready()
    raft.persisted(3, 1)
    raft.step({
      type: 'append-response',
      from: 2n,
      to: 1n,
      term: 1,
      index: 3,
      reject: false,
      hintIndex: 0,
      hintTerm: 0,
    })
    const [last] = raft.ready().committedEntries as [Entry]
    expect(raft.applyConfigurationChange(last)).toEqual(configurationOf([1n]))
    expect(raft.applyConfigurationChange(entry)).toEqual(configurationOf([1n]))
    expect(raft.applyConfigurationChange(last)).toEqual(configurationOf([1n]))
  })

  it('unblocks the next change even if the application rejects it', () => {
    const raft = leader()
    raft.proposeConfigurationChange(addVoter(2n))
    commit(raft)
    expect(raft.proposeConfigurationChange(addVoter(3n))).toEqual({ outcome: 'change-pending' })
    raft.applied(2)
    expect(raft.configuration).toEqual(configurationOf([1n]))
    expect(raft.proposeConfigurationChange(addVoter(3n)).outcome).toBe('accepted')
  })

  it('counts toward the uncommitted byte limit', () => {
    const raft = leader({ limits: { ...defaultRaftLimits, maxUncommittedBytes: 20 } })
    raft.propose([{ data: Buffer.alloc(10) }])
    const result = raft.proposeConfigurationChange(addVoter(2n))
    expect(result).toEqual({ outcome: 'too-much-uncommitted' })
  })

  it('must be a committed configuration entry to be applied', () => {
    const raft = leader()
    raft.proposeConfigurationChange(addVoter(2n))
    const [entry] = raft.ready().entries as [Entry]
    expect(() => raft.applyConfigurationChange(entry)).toThrow('only a committed change is applied')
    expect(() => raft.applyConfigurationChange({ ...entry, kind: 'normal' })).toThrow(
      'only a configuration entry changes the configuration',
    )
  })
})
