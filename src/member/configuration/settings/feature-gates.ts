import { excerpt } from '../../../base/encoding/quoting.js'
import { suggestion } from '../../../base/encoding/suggestion.js'
import { booleanValue, readValue, readWith, type ValueSchema } from '../syntax/values.js'

/** The feature gates that have an effect. */
export type FeatureGate = (typeof implemented)[number]

/** All are alpha gates in etcd, so `AllAlpha=true` enables them. */
const implemented = [
  'CompactHashCheck',
  'InitialCorruptCheck',
  'LeaseCheckpoint',
  'LeaseCheckpointPersist',
] as const

/** Gates that tune parts of etcd that do not exist here. */
const ignored: readonly string[] = [
  'AllBeta',
  'FastLeaseKeepAlive',
  'PriorityRequest',
  'SetMemberLocalAddr',
  'StopGRPCServiceOnDefrag',
  'TxnModeWriteWithSharedBuffer',
]

const gateNames: readonly string[] = [...implemented, ...ignored, 'AllAlpha']

/** Parses `Gate=true,Gate=false` into the set of enabled gates. */
export function featureGates(): ValueSchema<ReadonlySet<FeatureGate>> {
  return readWith((text) => {
    const given = readGates(text)
    if (typeof given === 'string') return given
    const isOn = (gate: FeatureGate) =>
      given.get(gate) ?? (gate === 'CompactHashCheck' || given.get('AllAlpha') === true)
    return isOn('LeaseCheckpointPersist') && !isOn('LeaseCheckpoint')
      ? 'LeaseCheckpointPersist requires LeaseCheckpoint=true'
      : new Set(implemented.filter(isOn))
  })
}

/** Returns the gates that `text` sets, or none if it is invalid. */
export function givenGates(text: string): ReadonlyMap<string, boolean> {
  const given = readGates(text)
  return typeof given === 'string' ? new Map() : given
}

/** Returns the gates that `text` enables and that have no effect. */
export function ignoredGates(text: string): string[] {
  const given = givenGates(text)
  return ignored.filter((gate) => given.get(gate))
}

/** One warning for each unknown gate. They are accepted because newer etcd versions add gates. */
export function unknownGateWarnings(text: string): string[] {
  return [...givenGates(text).keys()]
    .filter((name) => !gateNames.includes(name))
    .map((name) => `ignoring unknown feature gate ${excerpt(name)}${suggestion(name, gateNames)}`)
}

/** The last value of a repeated gate wins. Returns an error message if the text is invalid. */
function readGates(text: string): ReadonlyMap<string, boolean> | string {
  const given = new Map<string, boolean>()
  for (const part of text.split(',')) {
    if (part.trim() === '') continue
    const [name = '', value = '', ...rest] = part.split('=').map((each) => each.trim())
    const read = readValue(booleanValue(), value)
    if (name === '' || 'problem' in read || rest.length > 0)
      return 'must be of the form Gate=true,Gate=false'
    given.set(name, read.value)
  }
  return given
}
