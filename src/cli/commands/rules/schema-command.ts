import { fromByteString, rangeOf, toByteString } from '../../../base/encoding/bytes.js'
import { parsePrintableJson } from '../../../base/encoding/exact-json.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError } from '../../../base/errors/errors.js'
import {
  changeRule,
  getSchema,
  hasExactFormats,
  listRules,
  type RemoteStore,
} from '../../../client/index.js'
import { readPrefix } from '../../../client/stored-entries.js'
import {
  describeLeasedSettings,
  maxNamedSettings,
} from '../../../domain/problems/leased-settings.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { SchemaBundle } from '../../../domain/rules/schema-bundle.js'
import { mayHaveSyntax } from '../../../transfer/keys/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { describeKey } from '../../output/diff-printing.js'
import { printPreview } from '../../output/dry-run.js'
import { dataField } from '../../output/key-output.js'
import { counted, formatSize, formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import { reasonOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { rejectUnsetLevel } from '../shared/prefix-guards.js'

/** Runs `metastore schema set`. */
export async function setSchema(
  command: Subcommand<'schema set'>,
  process: CommandProcess,
): Promise<void> {
  const name = folderOf(command.operands[0] ?? '')
  rejectUnsetLevel(command, name)
  if (!name.endsWith('/')) {
    throw configurationError(`schema set: the prefix ${quote(name)} must end with "/"`)
  }
  const prefix = Buffer.from(name)
  const reason = reasonOf(command)
  // The other commands do not need the validator.
  const { bundleSchemaFile } = await import('../../../schema/index.js')
  const warn = (text: string) => printProblem(process.stderr, `warning: ${text}`)
  const files = [...(await bundleSchemaFile(command.operands[1] ?? '', warn)).files]
  const subject = `the schema of ${quote(name)}`
  const expands = command.flags.expand
  const fields = { prefix: name, files: files.map((file) => file.name), ...expandField(expands) }
  await withStore(command, process, async (store) => {
    if (await isEmpty(store, name)) warn(`${quote(name)} has no keys; check the prefix for a typo`)
    const warnOfLeases = async (): Promise<void> => {
      const keys = await leasedSettings(store, prefix)
      if (keys.length > 0)
        warn(`${describeLeasedSettings({ prefix, keys })}. ${advise('detach-setting')}`)
    }
    if (command.flags['dry-run']) {
      await checkStoredSettings(store, name, { files, expands })
      await warnOfLeases()
      return printPreview({ action: `set ${subject}`, fields }, command, process)
    }
    await changeRule(
      store,
      { prefix, setSchema: { files, expands, exactFormats: false } },
      { reason },
    ).catch((error) => listViolations(error, store, name, { files, expands }))
    await warnOfLeases()
    return printResult([`Set ${subject}`], fields, command, process)
  })
}

function expandField(expands: boolean): { expand?: true } {
  return expands ? { expand: true } : {}
}

/** Checks the settings as the server would before it stores the schema. */
async function checkStoredSettings(
  store: RemoteStore,
  prefix: string,
  schema: SchemaBundle,
): Promise<void> {
  const problems = await problemsOf(store, prefix, schema)
  if (problems.length > 0) throw await mismatchError(store, prefix, schema, problems)
}

async function problemsOf(
  store: RemoteStore,
  prefix: string,
  given: SchemaBundle,
): Promise<string[]> {
  const schema = { ...given, exactFormats: await hasExactFormats(store) }
  const { checkPrefixes } = await import('../shared/prefix-check.js')
  const found = await checkPrefixes(store, [toByteString(Buffer.from(prefix))], () => schema)
  return found?.problems ?? []
}

/** Returns the first leased settings under the prefix: one more than are named. */
async function leasedSettings(store: RemoteStore, prefix: Buffer): Promise<Buffer[]> {
  const keys: Buffer[] = []
  for await (const { entries } of readPrefix(store, toByteString(prefix))) {
    for (const { key, isLeased, isCoordination } of entries) {
      if (isLeased && !isCoordination) keys.push(fromByteString(key))
    }
    if (keys.length > maxNamedSettings) break
  }
  return keys
}

/** False if the caller may not read the prefix, so that the change reports what it needs. */
async function isEmpty(store: RemoteStore, prefix: string): Promise<boolean> {
  try {
    return (await store.range({ ...rangeOf(prefix), countOnly: true })).count === 0
  } catch (error) {
    if (hasCode(error, 'permission-denied')) return false
    throw error
  }
}

/** Puts each violation on its own line. A 0.11.0 member's message stays on one. */
async function listViolations(
  error: unknown,
  store: RemoteStore,
  prefix: string,
  schema: SchemaBundle,
): Promise<never> {
  const violations = hasCode(error, 'schema-violation') ? error.fields?.violations : undefined
  throw violations === undefined ? error : await mismatchError(store, prefix, schema, violations)
}

async function mismatchError(
  store: RemoteStore,
  prefix: string,
  schema: SchemaBundle,
  violations: readonly string[],
): Promise<MetastoreError> {
  const heading = `the stored settings do not match the schema of ${quote(prefix)}:`
  // The violations matter more than a failure to explain them.
  const causes = await Promise.allSettled([
    leaseCause(store, prefix),
    referenceCause(store, prefix, schema),
  ])
  const notes = causes.flatMap((each) => (each.status === 'fulfilled' ? each.value : []))
  return new MetastoreError('schema-violation', [heading, ...violations, ...notes].join('\n  '))
}

async function leaseCause(store: RemoteStore, name: string): Promise<string[]> {
  const prefix = Buffer.from(name)
  const keys = await leasedSettings(store, prefix)
  if (keys.length === 0) return []
  return [
    `${describeLeasedSettings({ prefix, keys })}, so they count as missing. ${advise('detach-setting')}`,
  ]
}

/** Suggests `--expand` only if it removes a violation. */
async function referenceCause(
  store: RemoteStore,
  prefix: string,
  schema: SchemaBundle,
): Promise<string[]> {
  if (schema.expands || !(await mayHaveReferences(store, prefix))) return []
  const remaining = await problemsOf(store, prefix, { ...schema, expands: true })
  const problems = await problemsOf(store, prefix, schema)
  return remaining.length < problems.length ? [advise('defer-references')] : []
}

async function mayHaveReferences(store: RemoteStore, prefix: string): Promise<boolean> {
  for await (const { entries } of readPrefix(store, toByteString(Buffer.from(prefix)))) {
    if (entries.some(({ value }) => mayHaveSyntax.test(value))) return true
  }
  return false
}

/** Runs `metastore schema copy`. */
export function copySchema(
  command: Subcommand<'schema copy'>,
  process: CommandProcess,
): Promise<void> {
  const [source = '', name = ''] = command.operands.map(folderOf)
  rejectUnsetLevel(command, name)
  if (!name.endsWith('/')) {
    throw configurationError(`schema copy: the prefix ${quote(name)} must end with "/"`)
  }
  const reason = reasonOf(command)
  const subject = `the schema of ${quote(name)}`
  return withStore(command, process, async (store) => {
    const schema = await getSchema(store, Buffer.from(source))
    const fields = {
      prefix: name,
      files: schema.files.map((file) => file.name),
      ...expandField(schema.expands),
    }
    if (command.flags['dry-run']) {
      await checkStoredSettings(store, name, schema)
      return printPreview({ action: `set ${subject}`, fields }, command, process)
    }
    await changeRule(store, { prefix: Buffer.from(name), setSchema: schema }, { reason }).catch(
      (error) => listViolations(error, store, name, schema),
    )
    return printResult([`Set ${subject}`], fields, command, process)
  })
}

/** Runs `metastore schema get`. */
export function printSchema(
  command: Subcommand<'schema get'>,
  process: CommandProcess,
): Promise<void> {
  const name = folderOf(command.operands[0] ?? '')
  return withStore(command, process, async (store) => {
    const stored = await getSchema(store, Buffer.from(name))
    const files = stored.files.map(({ name, json }) => ({ name, schema: parsePrintableJson(json) }))
    const lines = JSON.stringify(files[0]?.schema, undefined, 2).split('\n')
    await printResult(
      lines,
      { prefix: name, files, ...expandField(stored.expands) },
      command,
      process,
    )
    if (stored.expands && !command.flags.json) {
      printProblem(process.stderr, 'the schema was set with --expand')
    }
    if (files.length > 1 && !command.flags.json) {
      const others = counted(files.length - 1, 'other file')
      printProblem(process.stderr, `the schema refers to ${others}; --json prints all of them`)
    }
  })
}

/** Runs `metastore schema list`. */
export function listSchemas(
  command: Subcommand<'schema list'>,
  process: CommandProcess,
): Promise<void> {
  return withStore(command, process, async (store) => {
    const rules = (await listRules(store)).filter(({ schemaBytes }) => schemaBytes > 0)
    const rows = rules.map((each) => [
      describeKey(toByteString(each.prefix)),
      formatSize(each.schemaBytes) + (each.schemaExpands ? ' (--expand)' : ''),
    ])
    const json = rules.map((each) => ({
      ...dataField('prefix', each.prefix),
      bytes: each.schemaBytes,
      ...expandField(each.schemaExpands),
    }))
    await printResult(formatTable([['PREFIX', 'SIZE'], ...rows]), json, command, process)
  })
}

/** Runs `metastore schema remove`. */
export function removeSchema(
  command: Subcommand<'schema remove'>,
  process: CommandProcess,
): Promise<void> {
  const name = folderOf(command.operands[0] ?? '')
  const prefix = Buffer.from(name)
  const reason = reasonOf(command)
  const subject = `the schema of ${quote(name)}`
  const fields = { prefix: name }
  return withStore(command, process, async (store) => {
    if (command.flags['dry-run']) {
      await getSchema(store, prefix)
      return printPreview({ action: `remove ${subject}`, fields }, command, process)
    }
    await changeRule(store, { prefix, removeSchema: true }, { reason })
    return printResult([`Removed ${subject}`], fields, command, process)
  })
}
