// `metastore export` with `--output`: writes a file once, or keeps it current with `--watch`.

import { basename, resolve } from 'node:path'
import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import { isError } from '../../../base/runtime/realm.js'
import { systemClock as clock } from '../../../base/time/clock.js'
import type { RemoteStore } from '../../../client/index.js'
import {
  LivePrefixes,
  type PrefixEntry,
  type PrefixSnapshot,
  type Reporter,
} from '../../../settings/index.js'
import type { StoredEntry } from '../../../transfer/index.js'
import { alteredVariables, rejectAlteredVariables } from '../../altered-text.js'
import { type Preview, printPreview } from '../../output/dry-run.js'
import { drained, printLine, printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal, withoutCredentials, withStore } from '../shared/client-flags.js'
import { reporterOf } from '../shared/report-flag.js'
import { ExportContent, type Keys, MissingKeysError } from './export-content.js'
import { readKeys, withExportSource } from './export-source.js'
import { ExportVerdicts } from './export-verdicts.js'
import { FileUpdater, type UpdateEvent } from './file-updater.js'
import type { OutputFile } from './output-file.js'
import { ReloadMarker } from './reload-marker.js'
import { fileVariable, runHook } from './shell-hook.js'

/** How long a reload may go on after a stop signal. */
const reloadGraceMs = 5000

const settingsFileName = /^\.env\.|\.(?:env|properties|toml|ya?ml|conf|cfg|ini|xml)$/i

/** Returns the exit code. */
export async function exportToFile(
  file: OutputFile,
  command: Subcommand<'export'>,
  process: CommandProcess,
): Promise<number> {
  const { flags } = command
  // With --output, --json is about the result, and goes with any format.
  const source = new ExportContent({ ...command, flags: { ...flags, json: false } }, process.stderr)
  await file.locate()
  // The default format would replace a program's settings with a file that it cannot read.
  if (flags.format === undefined && !flags.yaml && settingsFileName.test(basename(file.path))) {
    throw configurationError(
      `--output ${quote(file.path)} requires --format, such as env, nested-yaml or raw, because the default is a JSON export file`,
    )
  }
  if (flags['dry-run']) {
    const keys = await withExportSource(command, process, (from) => readKeys(from, source))
    await printPreview(await previewOf(file, source, keys), command, process)
    return 0
  }
  // Until this runs, a signal can end the process at once: there is no temporary file.
  const update = async (from: { keys: Keys } | { store: RemoteStore }) => {
    let keys: Keys | Error | undefined = 'keys' in from ? from.keys : undefined
    const watched = { prefixes: source.names, exact: source.isSingleKey }
    const reporter =
      'store' in from ? reporterOf(flags.report, from.store, watched, process.stderr) : undefined
    const verdicts = reporter && new ExportVerdicts(reporter)
    const stop = stopSignal(process, ['SIGHUP', 'SIGQUIT'])
    const updater = new FileUpdater({
      file,
      clock,
      ...hooksOf(file, command, process, stop),
      marker: new ReloadMarker(file),
      render: () => {
        verdicts?.rendering()
        return isError(keys) ? Promise.reject(keys) : source.render(keys as Keys)
      },
      verdicts,
      significant: (content) => source.significant(content),
      onEvent: (event) => report(event, file.path, flags.json, process),
    })
    try {
      if ('keys' in from) return (await updater.update()) ? 0 : 1
      await follow(from.store, source, stop, process, reporter, (latest, snapshot) => {
        verdicts?.offer(snapshot)
        const isFirst = keys === undefined
        keys = latest
        if (isFirst) void updater.update()
        else updater.changed()
      })
    } finally {
      await Promise.all([reporter?.close(), updater.close()])
      await drained(process.stdout, stop)
    }
    if (!updater.needsReload) return 0
    printProblem(
      process.stderr,
      `${file.path} was replaced but not reloaded; run this command again`,
    )
    return 1
  }
  if (flags.watch) return withStore(command, process, (store) => update({ store }))
  return withExportSource(command, process, async (from) => {
    const keys = await readKeys(from, source)
    from.signal?.throwIfAborted()
    return update({ keys })
  })
}

async function previewOf(file: OutputFile, source: ExportContent, keys: Keys): Promise<Preview> {
  const { content, revision } = await source.render(keys)
  const significant = (bytes: Buffer) => Buffer.concat(source.significant(bytes))
  const old = await file.read()
  const isCurrent = old !== undefined && significant(old).equals(significant(content))
  const verb = (await file.locate()).old === undefined ? 'create' : 'replace'
  return {
    action: `${isCurrent ? 'keep' : verb} ${file.path} at revision ${revision}`,
    fields: { path: file.path, state: isCurrent ? 'unchanged' : 'updated', revision },
  }
}

function hooksOf(
  file: OutputFile,
  { flags }: Subcommand<'export'>,
  process: CommandProcess,
  stop: AbortSignal,
) {
  const env = withoutCredentials(process.env)
  const check = flags.check
  // A lone word is a script, which can read the variable itself.
  if (check?.trim().includes(' ') && !check.includes(fileVariable)) {
    const warning = `--check does not mention $${fileVariable}, so it may be checking the old file`
    printProblem(process.stderr, warning)
  }
  const overdue = new AbortController()
  stop.addEventListener('abort', () => clock.schedule(reloadGraceMs, () => overdue.abort()))
  const hook = (name: 'check' | 'reload', signal: AbortSignal) => {
    const command = flags[name]
    if (command === undefined) return undefined
    rejectAlteredVariables(
      alteredVariables(process.env).filter((each) => env[each] === process.env[each]),
    )
    return (path = resolve(file.path)) => runHook({ name, command, env, clock }, path, signal)
  }
  return { check: hook('check', stop), reload: hook('reload', overdue.signal) }
}

/**
 * Passes on every change, or why it is rejected, until stopped. Waits out outages, also at the start.
 * @throws the error of a first read that waiting would not fix, such as `permission-denied`
 */
async function follow(
  store: RemoteStore,
  source: ExportContent,
  stop: AbortSignal,
  { stderr }: CommandProcess,
  reporter: Reporter | undefined,
  onKeys: (keys: Keys | Error, snapshot: PrefixSnapshot) => void,
): Promise<void> {
  let isOut = false
  const setOut = (problem?: string) => {
    if (stop.aborted || isOut === (problem !== undefined)) return
    isOut = !isOut
    printProblem(stderr, isOut ? `${problem}; keeping the file and retrying` : 'connected')
  }
  try {
    await new Promise((_, reject) => {
      LivePrefixes.open({
        calls: store,
        clock,
        prefixes: source.prefixes.map((prefix) => fromByteString(prefix)),
        exact: source.isSingleKey,
        signal: stop,
        reporter,
        accept: (snapshot) => {
          const layers = snapshot.layers.map((layer) => layer.map(storedEntryOf))
          onKeys({ layers, revision: snapshot.revision }, snapshot)
        },
        onRejected: (error, snapshot) => onKeys(new MissingKeysError(messageOf(error)), snapshot),
        onWaiting: (error) => setOut(messageOf(error)),
        onError: (error) => printProblem(stderr, messageOf(error)),
        onSync: (inSync) => setOut(inSync ? undefined : 'connection lost'),
        onClose: reject,
      }).catch(reject)
    })
  } catch (error) {
    if (!stop.aborted) throw error
  }
}

function storedEntryOf({ key, value, isLeased = false, ...rest }: PrefixEntry): StoredEntry {
  return { ...rest, key: toByteString(key), value: toByteString(value), isLeased }
}

function report(
  event: UpdateEvent,
  path: string,
  isJson: boolean,
  { stdout, stderr }: CommandProcess,
): void {
  if (isJson) printLine(stdout, JSON.stringify({ path, ...event }))
  if ('error' in event) {
    const outcome = event.state === 'kept' ? 'was not updated' : 'was not reloaded'
    printProblem(stderr, `${path} ${outcome}: ${event.error}`)
    if (event.output !== '') printProblem(stderr, event.output)
  } else if (!isJson) printLine(stdout, `${path}: ${event.state} at revision ${event.revision}`)
}
