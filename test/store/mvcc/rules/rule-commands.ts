import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import {
  type ApplyOutcome,
  countQuotaBytes,
  digestOfSettings,
  KeyValueState,
  planWrite,
  readSettings,
  type WritePlan,
} from '../../../../src/store/mvcc/index.js'
import {
  ChangeRuleRequest,
  Command,
  CommandHeader,
  type PrefixSchema,
} from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { bytes, operation } from '../state-harness.js'

export const noPause = (): Promise<void> => Promise.resolve()

export function schemaOf(json = '{}'): PrefixSchema {
  return { files: [{ name: 'schema.json', json }] }
}

export function put(key: string, value = 'v', lease = 0n): Command {
  return operation.put(key, value, lease)
}

export function changeRule(
  prefix: string,
  change: Partial<ChangeRuleRequest>,
  settingsDigest = digestOfSettings([]),
): Command {
  const request = ChangeRuleRequest.create({ prefix: bytes(prefix), ...change })
  const header = CommandHeader.create({ requiredVersion: '0.11.0' })
  return Command.create({ header, changeRule: { request, settingsDigest, holdMs: 0 } })
}

export function setQuota(prefix: string, limit: number, writesPerSecond = 0): Command {
  return changeRule(prefix, { setQuota: { bytes: limit, writesPerSecond } })
}

/** Vouches for the settings that `state` has now. */
export async function setSchema(
  state: KeyValueState,
  prefix: string,
  json = '{}',
): Promise<Command> {
  const digest = digestOfSettings(await state.compare(readSettings, prefix))
  return changeRule(prefix, { setSchema: schemaOf(json) }, digest)
}

export async function planOf(state: KeyValueState, command: Command): Promise<WritePlan> {
  return state.compare(planWrite, { command, rules: state.rules.touchedBy(command) })
}

/** Attaches the approval that a proposer would, given `state` as it is now. */
export async function approved(state: KeyValueState, command: Command): Promise<Command> {
  const { revision, digest } = await planOf(state, command)
  const approval = { revision, digest, memberId: 7n }
  return { ...command, header: CommandHeader.create({ ...command.header, approval }) }
}

export async function usedBytes(state: KeyValueState, prefix: string): Promise<number> {
  return state.compare(countQuotaBytes, prefix)
}

export function codeOf(outcome: ApplyOutcome | undefined): string {
  return outcome?.response instanceof MetastoreError ? outcome.response.code : 'ok'
}

/** Applies a command, and returns `ok` or the error code. */
export async function resultOf(state: KeyValueState, command: Command): Promise<string> {
  return codeOf(await applyAll(state, command))
}

/** It yields after every few keys. */
export function openState(engine = new MemoryEngine()): Promise<KeyValueState> {
  return KeyValueState.open(engine, { pause: noPause, keysPerTurn: 2 })
}

/** Has `shop/a` and `shop/b` at revision 3, lease 5, and a schema for `shop/`. */
export async function shopState(engine = new MemoryEngine()): Promise<KeyValueState> {
  const state = await openState(engine)
  await applyAll(state, put('shop/a'), put('shop/b'), operation.grant(5n))
  await applyAll(state, await setSchema(state, 'shop/'))
  return state
}
